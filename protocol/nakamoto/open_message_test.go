package nakamoto

import (
	"bytes"
	"slices"
	"testing"

	"althing/blocks"
	"althing/process"
)

func TestDecodeFromPeer(t *testing.T) {
	txs := func(count, requests int) []*Transaction {
		return slices.Repeat([]*Transaction{{By: process.Anonymous, Reqs: make([]process.Request, requests)}}, count)
	}
	sized := func(extra int) []process.Msg {
		return []process.Msg{&Headers{make([]blocks.Header, maxHeaders+extra)},
			&Locate{make([]blocks.Hash, maxLocator+1+extra)}, &Fetch{make([]blocks.Hash, maxOpen+extra)},
			&Gossip{txs(maxTxs+extra, 1)}, &Gossip{txs(2, maxRequests/2+extra)},
			&Body{Block{Txs: txs(maxTxs+extra, 0)}}, &Body{Block{Txs: txs(1, maxRequests+extra)}}}
	}
	for _, m := range sized(0) {
		b, _ := m.AppendBinary(nil)
		got, err := DecodeFromPeer(b)
		if err != nil {
			t.Fatalf("%s at its limit: %v", m.Kind(), err)
		}
		if again, _ := got.AppendBinary(nil); !bytes.Equal(again, b) {
			t.Errorf("%s has changed", m.Kind())
		}
	}
	for _, m := range append(sized(1), &Template{}, &Kept{}, &Snapshot{}, &Archive{}, &Archived{}, &Load{}, &Replay{},
		&Content{}, &Relay{}, &State{}, &Transaction{}) {
		b, _ := m.AppendBinary(nil)
		if _, err := DecodeFromPeer(b); err == nil {
			t.Errorf("a %s of %d bytes is accepted", m.Kind(), len(b))
		}
	}
	if _, err := DecodeFromPeer(nil); err == nil {
		t.Error("an empty message is accepted")
	}
	if m, err := DecodeFromPeer([]byte{tagUnknown, 1}); m != nil || err != nil {
		t.Errorf("a later kind gives %v, %v", m, err)
	}
}
