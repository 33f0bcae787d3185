package transport

import (
	"encoding/binary"
	"io"
	"net"
	"testing"
	"time"

	"althing/process"
)

// A side of release 0.1, byte by byte.
func hello0(from, to process.ID) []byte {
	le := binary.LittleEndian
	b := []byte{'A', 'L', 'N', 'K', 1, 0, 1, 0} // version 1, for frames
	b = le.AppendUint64(b, 7)
	b = le.AppendUint16(b, uint16(from))
	b = le.AppendUint16(b, uint16(to))
	b = le.AppendUint64(b, 5)
	return le.AppendUint32(b, sumOf(b))
}

var welcome0 = []byte{'A', 'L', 'N', 'K', 1, 0, 0, 0}

func levelOf(n *node, id process.ID) int {
	for _, p := range n.Peers() {
		if p.ID == id {
			return p.WireVersion
		}
	}
	return -1
}

func levelOne(c *Config) { c.WireVersion = 1 }

// A node of level 1 is reached by one of release 0.1, which passes over what the welcome says of levels: the next bytes
// that it reads are the answer to its ping.
func TestLevelZeroDials(t *testing.T) {
	noLeaks(t)
	b := start(t, 2, "127.0.0.1:0", levelOne)
	conn := dialRaw(t, b)
	write(t, conn, hello0(1, 2))
	head := make([]byte, answerHead)
	_, err := io.ReadFull(conn, head)
	must(t, err)
	_, err = io.ReadFull(conn, make([]byte, head[7]))
	must(t, err)
	if head[6] != 0 {
		t.Fatalf("refused: %v", head)
	}
	write(t, conn, append(frame(9, "good"), appendPing(nil, 3)...))
	if f := wait(t, b.frames); string(f.Payload) != "good" {
		t.Fatalf("got %q", f.Payload)
	}
	pong := make([]byte, frameHeader)
	_, err = io.ReadFull(conn, pong)
	must(t, err)
	if !isPing(pong) || pingNumber(pong) != 3 {
		t.Fatalf("%x answers ping 3", pong)
	}
	if wireVersion := levelOf(b, 1); wireVersion != 0 {
		t.Errorf("level %d", wireVersion)
	}
}

// A node of level 1 reaches one of release 0.1, to which its hello makes sense.
func TestLevelZeroAccepts(t *testing.T) {
	noLeaks(t)
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	must(t, err)
	defer ln.Close()
	a := start(t, 1, "127.0.0.1:0", levelOne)
	a.Add(2, ln.Addr().String())
	if wireVersion := levelOf(a, 2); wireVersion != -1 {
		t.Errorf("level %d before they met", wireVersion)
	}
	conn, err := ln.Accept()
	must(t, err)
	defer conn.Close()
	must(t, conn.SetDeadline(time.Now().Add(patience)))
	got := make([]byte, helloSize)
	_, err = io.ReadFull(conn, got)
	must(t, err)
	if sumOf(got[:28]) != binary.LittleEndian.Uint32(got[28:]) || got[6] != 1 {
		t.Fatalf("a hello that 6270250 does not know: %x", got)
	}
	write(t, conn, welcome0)
	wait(t, a.up)
	a.Send(2, 1, 1, text("good"))
	want := frame(1, "good")
	b := make([]byte, len(want))
	_, err = io.ReadFull(conn, b)
	must(t, err)
	if string(b) != string(want) {
		t.Fatalf("got %q after the handshake", b)
	}
	if wireVersion := levelOf(a, 2); wireVersion != 0 {
		t.Errorf("level %d", wireVersion)
	}
}

// One connection tells both of the other's level.
func TestLevels(t *testing.T) {
	noLeaks(t)
	b := start(t, 2, "127.0.0.1:0", func(c *Config) { c.WireVersion = 3 })
	a := start(t, 1, "127.0.0.1:0", levelOne)
	a.Add(2, b.Addr().String())
	wait(t, a.up)
	if x, y := levelOf(a, 2), levelOf(b, 1); x != 3 || y != 1 {
		t.Errorf("node 2 is of level %d to 1, and 1 of %d to 2", x, y)
	}
}
