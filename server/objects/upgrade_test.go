package objects

import (
	"bytes"
	"slices"
	"strings"
	"testing"
	"time"

	"althing/protocol/dynamo"
)

func TestJudgeUpgrade(t *testing.T) {
	for _, x := range []struct {
		version        int
		state          string
		older, unknown bool
	}{
		{ExpiryWireVersion, "", false, false},
		{ExpiryWireVersion - 1, "", true, false},
		{ExpiryWireVersion - 1, expirySupported, true, false},
		{ExpiryWireVersion - 1, expiryUsed, false, false},
		{-1, "", false, true},
		{-1, expirySupported, false, false},
	} {
		older, unknown := judgeUpgrade([]Release{{"a", ExpiryWireVersion}, {"b", x.version}}, x.state)
		if (older != nil) != x.older || (unknown != nil) != x.unknown {
			t.Errorf("%+v: %v, %v", x, older, unknown)
		}
	}
}

// While a member runs an earlier release, commands have its encoding, or are refused.
func TestCommandsDuringUpgrade(t *testing.T) {
	version := ExpiryWireVersion - 1
	l := &Local{Releases: func() []Release { return []Release{{"b", version}} },
		clock: newClusterClock(func() (_, _ time.Duration) { return time.Hour, 0 })}
	change := func(x dynamo.Change) dynamo.Command {
		return dynamo.Command{Verb: "change", Changes: []dynamo.Change{x}, View: dynamo.View{Partial: true}}
	}
	want, _ := (&dynamo.Command{Verb: "change", Changes: []dynamo.Change{{Do: dynamo.Assign}}}).AppendBinary(nil)
	for _, do := range []dynamo.Action{dynamo.Assign, dynamo.Overwrite} {
		c, err := l.adapt(change(dynamo.Change{Do: do}))
		if err != nil {
			t.Fatal(err)
		}
		if got, _ := c.AppendBinary(nil); !bytes.Equal(got, want) {
			t.Errorf("%v is sent as %+v", do, c)
		}
	}
	recent := []dynamo.Command{{Deadline: 1}, {Batch: make([]dynamo.Step, 1)}, change(dynamo.ExpireAt(1, 0)),
		change(dynamo.Change{Do: dynamo.Persist})}
	for _, c := range recent {
		if _, err := l.adapt(c); err == nil || !strings.Contains(err.Error(), "member b runs an earlier release") {
			t.Errorf("%+v: %v", c, err)
		}
	}
	version = ExpiryWireVersion
	for _, c := range slices.Insert(recent, 0, change(dynamo.Change{Do: dynamo.Add})) {
		if sent, err := l.adapt(c); err != nil || sent.Now != 3_600_000 || !sent.Unconfirmed {
			t.Errorf("%+v: %+v, %v", c, sent, err)
		}
	}
}
