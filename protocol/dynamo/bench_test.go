package dynamo

import (
	"fmt"
	"testing"
	"time"

	"althing/clock"
	"althing/process"
	"althing/process/memrecords"
)

// A direct cluster steps three nodes with each other's messages, without a network or a disk: what
// is left is what the protocol costs.
type direct struct {
	nodes   [3]process.Process
	shelves [3]memrecords.Records
	queue   []parcel
	out     process.Output
	now     time.Duration
	replies int
}

type parcel struct {
	from, to process.ID
	msg      process.Msg
}

func newDirect() *direct {
	d := &direct{}
	for i := range d.nodes {
		id := process.ID(i + 1)
		d.nodes[i], d.shelves[i] = Protocol.New(process.Config{Self: id}), memrecords.Records{}
		group := process.State{Group: process.Group{Voters: []process.ID{1, 2, 3}}}
		d.step(id, process.Input{Kind: process.Start, State: &group})
	}
	return d
}

func (d *direct) step(id process.ID, in process.Input) {
	p, s := d.nodes[id-1], d.shelves[id-1]
	in.Now = d.now
	if in.Kind != process.Start {
		in.Records = s.Read(p.(process.Keeper).Needs(&in, nil))
	}
	d.out.Reset()
	p.Step(in, &d.out)
	for _, e := range d.out.Effects {
		switch e.Kind {
		case process.Write:
			s.Write(e.Records)
		case process.Send, process.SendNow:
			d.queue = append(d.queue, parcel{id, e.To, e.Msg})
		case process.Reply:
			d.replies++
		}
	}
}

func (d *direct) ask(id process.ID, cmd string) {
	d.now += 10 * time.Microsecond
	kind := process.Command
	if cmd[0] == 'g' {
		kind = process.Read
	}
	d.step(id, process.Input{Kind: process.Submit, Reqs: []process.Request{{Kind: kind, Cmd: []byte(cmd)}}})
	for i := 0; i < len(d.queue); i++ {
		d.step(d.queue[i].to, process.Input{Kind: process.Receive, From: d.queue[i].from, Msg: d.queue[i].msg})
	}
	d.queue = d.queue[:0]
}

// BenchmarkRequest is the work of all three nodes for a request, of 100,000 keys.
func BenchmarkRequest(b *testing.B) {
	for name, format := range map[string]string{"put": "put k%d 0123456789012345678901234567890123456789",
		"get": "get k%d", "inc": "inc @counter/k%d 1"} {
		b.Run(name, func(b *testing.B) {
			d := newDirect()
			for n := range 1000 {
				d.ask(process.ID(n%3+1), fmt.Sprintf("put k%d x", n))
			}
			b.ReportAllocs()
			d.replies = 0
			for n := 0; b.Loop(); n++ {
				d.ask(process.ID(n%3+1), fmt.Sprintf(format, n%100_000))
			}
			if d.replies != b.N {
				b.Fatalf("%d answers to %d requests", d.replies, b.N)
			}
		})
	}
}

// BenchmarkAny changes keys of the content Any at a node.
func BenchmarkAny(b *testing.B) {
	for _, x := range []struct {
		name string
		Change
	}{
		{"assign", Change{Do: Assign, Value: []byte("hello")}},
		{"increment", Change{Do: Increment, Value: []byte("1")}},
		{"add", Change{Do: Add, Value: []byte("x")}},
		{"field", Change{Do: Assign, Path: []string{"f"}, Value: []byte("x")}},
	} {
		b.Run(x.name, func(b *testing.B) {
			c := call{command: command{key: key{Bucket: Bucket{Content: Any}}, changes: []Change{x.Change}}}
			var all []Version
			for n := 0; b.Loop(); n++ {
				v := Version{At: clock.Hybrid(n)}
				if _, _, err := c.edit(&Object{Versions: all}, nil, 1, &v, 0); err != nil {
					b.Fatal(err)
				}
				all = []Version{v}
			}
		})
	}
}
