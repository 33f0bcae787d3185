package node

import (
	"log/slog"
	"testing"
	"testing/synctest"

	"althing/process"
	"althing/server/node/transport"
)

// gateKeys accept the signatures of one member, each once the gate is open.
type gateKeys struct {
	Keys
	signer process.ID
	gate   chan struct{}
}

func (k gateKeys) Verify(by process.ID, _, _ []byte) bool {
	<-k.gate
	return by == k.signer
}

// bulkNote is a message with requests that member 2 has signed.
type bulkNote struct{ note }

func (m bulkNote) Sign(process.Signer) process.Msg { return m }
func (bulkNote) Verify(v process.Verifier) bool    { return v.Verify(2, nil, nil) }
func (bulkNote) Bulk()                             {}

// idleGroup returns a group with keys whose loop does not run. All its frames decode to m.
func idleGroup(t *testing.T, k Keys, m process.Msg) *Group {
	n := &Node{ctx: t.Context(),
		o: Options{Self: 1, Log: slog.New(slog.DiscardHandler), Keys: func(uint32) Keys { return k }}}
	g := n.newGroup(0, nil, process.Protocol{New: func(process.Config) process.Process { return &clocked{} },
		Decode: func([]byte) (process.Msg, error) { return m, nil }})
	n.groups = map[uint32]*Group{0: g}
	n.newLoops()
	go g.signer.run(g)
	t.Cleanup(g.signer.close)
	return g
}

// The transport delivers frames before the groups have started.
func TestGroupVerifiesBeforeItStarts(t *testing.T) {
	n := &Node{ctx: t.Context(), o: Options{Self: 1, Keys: func(uint32) Keys { return gateKeys{} }}}
	g := n.newGroup(0, nil, process.Protocol{New: func(process.Config) process.Process { return &clocked{} }})
	err := g.handleFrame(2, &transport.Frame{Kind: frameForward})
	if err == nil || err.Error() != "only signed messages are accepted" {
		t.Errorf("an unsigned request: %v", err)
	}
}

// A member that sends large messages faster than they are verified or stepped waits, and the others do not.
func TestBacklogOfOneMemberIsBounded(t *testing.T) {
	frame := &transport.Frame{Kind: frameMessage, Payload: make([]byte, 4<<20)}
	for name, c := range map[string]struct {
		msg   process.Msg
		quota quota
	}{"inbox": {note(1), groupQuota}, "verification": {bulkNote{}, bulkQuota}} {
		synctest.Test(t, func(t *testing.T) {
			k := gateKeys{signer: 2, gate: make(chan struct{})}
			g, taken := idleGroup(t, k, c.msg), make(chan error, 30)
			g.signer.bulkOf(2).slow = true
			go func() {
				for range cap(taken) {
					taken <- g.handleFrame(2, frame)
				}
			}()
			synctest.Wait()
			if bytes := len(taken) * len(frame.Payload); bytes == 0 || bytes > c.quota.bytes+len(frame.Payload) {
				t.Errorf("%s: %d bytes of one member wait, and its quota is %d", name, bytes, c.quota.bytes)
			}
			g.accept(3, note(2), 1) // synctest reports a deadlock if this waits
			g.mu.Lock()
			g.inboxClosed = true
			g.room.Broadcast()
			g.mu.Unlock()
			close(k.gate)
		})
	}
}

func TestQuestionsOfOneMemberAreBounded(t *testing.T) {
	in := &idleGroup(t, gateKeys{}, nil).rpc
	const size = 4 << 20
	taken := 0
	for taken < maxQuestions && in.enter(2, size) {
		taken++
	}
	if taken*size != questionQuota.bytes || !in.enter(3, size) {
		t.Errorf("%d questions of one member are being answered, or those of another are refused", taken)
	}
	if in.leave(2, size); !in.enter(2, size) {
		t.Error("an answer made no room")
	}
}

func TestOnlyTheMemberThatWasAskedAnswers(t *testing.T) {
	g, answer := idleGroup(t, gateKeys{}, nil), make(chan reply, 1)
	g.rpc.waiting = map[uint64]pendingRPC{7: {to: 2, answer: answer}}
	for _, from := range []process.ID{3, 2} {
		payload, _ := (&reply{id: 7, text: []byte{byte(from)}}).AppendBinary(nil)
		if err := g.handleFrame(from, &transport.Frame{Kind: frameReply, Payload: payload}); err != nil {
			t.Fatal(err)
		}
	}
	if r := <-answer; r.text[0] != 2 {
		t.Errorf("member 2 was asked, and the answer of member %d counts", r.text[0])
	}
}
