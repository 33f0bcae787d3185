package node

import "testing"

func TestWALGate(t *testing.T) {
	var g walGate[string]
	expect := func(durable uint64, want string, wantAwaited uint64) {
		t.Helper()
		got := ""
		for g.ready(durable) {
			got += g.release()
		}
		if got != want || g.awaitedLSN() != wantAwaited {
			t.Errorf("durable up to %d: released %q and awaits %d, want %q and %d",
				durable, got, g.awaitedLSN(), want, wantAwaited)
		}
	}
	if !g.pass("a", 0, 0) || !g.pass("b", 3, 3) {
		t.Error("an item is held although its save is durable")
	}
	expect(3, "", 0)
	if g.pass("c", 4, 3) {
		t.Error("an item passes before its save is durable")
	}
	if g.pass("d", 4, 4) {
		t.Error("an item overtakes one that is held")
	}
	g.hold("e", 6)
	expect(3, "", 4)
	expect(5, "cd", 6)
	expect(6, "e", 0)
	if !g.pass("f", 6, 6) {
		t.Error("an item is held although the gate is empty again")
	}
}
