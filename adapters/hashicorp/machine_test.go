package hashicorp

import (
	"bytes"
	"errors"
	"io"
	"math/rand/v2"
	"os"
	"strings"
	"sync"
	"testing"
	"testing/synctest"

	"github.com/hashicorp/raft"

	"althing/althingtest"
)

func applyCommand(data string) []byte { return command{kind: kindApply, data: []byte(data)}.encode() }

func TestMachineUnderFaults(t *testing.T) {
	althingtest.Check(t, althingtest.Spec[digestingMachine]{
		Open: func(dir string) (digestingMachine, error) {
			j := new(journal)
			return digestingMachine{newMachine(j, dir), j}, nil
		},
		Command: func(r *rand.Rand) []byte { // The clocks disagree, and some commands are malformed.
			cmd := command{kind: byte(r.IntN(3)), time: r.Int64N(1000), extensions: make([]byte, r.IntN(3)),
				data: []byte{byte(r.IntN(256))}}.encode()
			return cmd[:len(cmd)-r.IntN(3)]
		},
		View: func(m digestingMachine) any { return []any{m.position(), m.fsm.(*journal).String()} },
		Runs: 10,
	})
}

func TestSnapshotRunsBesideApply(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		proceed := make(chan struct{})
		j := &journal{persist: func(raft.SnapshotSink) error { <-proceed; return nil }}
		m := newMachine(j, t.TempDir())
		m.Apply(applyCommand("before"))
		want := j.String()
		snapshot, release, err := m.Freeze()
		if err != nil {
			t.Fatal(err)
		}
		m.Apply(applyCommand("after"))

		var running sync.WaitGroup
		for range 3 {
			running.Go(func() {
				var b bytes.Buffer
				restored := newMachine(new(journal), "")
				err := errors.Join(snapshot(&b), restored.Restore(&b))
				if got := restored.fsm.(*journal).String(); err != nil || got != want || restored.index != 1 {
					t.Errorf("restored %s at index %d, %v; want %s", got, restored.index, err, want)
				}
			})
		}
		running.Go(func() { // The journal panics unless this waits for the first snapshot.
			if err := m.Snapshot(io.Discard); err != nil {
				t.Error(err)
			}
		})
		synctest.Wait()
		close(proceed)
		running.Wait()
		release()
		if files, err := os.ReadDir(m.dir); err != nil || len(files) != 0 || j.outstanding.Load() != 0 {
			t.Errorf("left %v (%v) and %d snapshots", files, err, j.outstanding.Load())
		}
	})
}

// A persistFunc is an FSMSnapshot.
type persistFunc func(raft.SnapshotSink) error

func (f persistFunc) Persist(s raft.SnapshotSink) error { return f(s) }
func (persistFunc) Release()                            {}

func TestSink(t *testing.T) {
	for _, test := range []struct {
		calls         string
		returns, want error
	}{
		{calls: "write close"},
		{calls: "write"},
		{calls: "write close close cancel"},
		{calls: "write cancel close", want: errCancelled},
		{calls: "write close write", want: errSinkEnded},
		{calls: "write cancel", returns: io.ErrShortWrite, want: io.ErrShortWrite},
		{calls: "write close", returns: io.ErrShortWrite, want: io.ErrShortWrite},
	} {
		var b bytes.Buffer
		err := persist(persistFunc(func(s raft.SnapshotSink) error {
			calls := map[string]func() error{"close": s.Close, "cancel": s.Cancel,
				"write": func() error { _, err := io.WriteString(s, "x"); return err }}
			for call := range strings.FieldsSeq(test.calls) {
				_ = calls[call]() // A careless FSM must not get an incomplete snapshot accepted.
			}
			return test.returns
		}), "id", &b)
		if !errors.Is(err, test.want) || b.String() != "x" {
			t.Errorf("%s: wrote %q, %v; want %v", test.calls, &b, err, test.want)
		}
	}
}

// A batchingJournal works only through ApplyBatch.
type batchingJournal struct{ journal }

func (*batchingJournal) Apply(*raft.Log) any { panic("Apply of a BatchingFSM") }

func (j *batchingJournal) ApplyBatch(logs []*raft.Log) (responses []any) {
	for _, log := range logs {
		responses = append(responses, j.journal.Apply(log))
	}
	return responses
}

func TestBatchingFSMOwnsItsData(t *testing.T) {
	m, cmd := newMachine(new(batchingJournal), ""), applyCommand("data")
	end := m.calls.begin(callID{})
	m.Apply(cmd)
	clear(cmd)
	if got := end(); got.index != 1 || string(got.response.(receipt).log.Data) != "data" || len(m.calls.waiting) != 0 {
		t.Errorf("got %+v, and %d calls remain", got, len(m.calls.waiting))
	}
}
