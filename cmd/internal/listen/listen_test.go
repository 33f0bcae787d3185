package listen

import (
	"net"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"althing/internal/freeport"
)

// TestSockets: two listeners share a port if both ask for it. A socket's file is taken over from a program that
// was killed, and from no other.
func TestSockets(t *testing.T) {
	address := &url.URL{Scheme: "http", Host: freeport.Addr(t)}
	for _, c := range []struct {
		options Options
		shared  bool
	}{{Options{}, false}, {Options{ReuseAddress: true}, false}, {Options{ReusePort: true}, true}} {
		first, err := c.options.Listen("flag", address)
		if err != nil {
			t.Fatal(err)
		}
		second, err := c.options.Listen("flag", address)
		if (err == nil) != c.shared {
			t.Errorf("%+v: a second listener: %v", c.options, err)
		}
		if first.Close(); err == nil {
			second.Close()
		}
	}
	dir, err := os.MkdirTemp("", "althing") // the names of sockets have to be short
	if err != nil {
		t.Fatal(err)
	}
	defer os.RemoveAll(dir)
	file := &url.URL{Scheme: "unix", Path: filepath.Join(dir, "socket")}
	running, err := Options{}.Listen("flag", file)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := (Options{}).Listen("flag", file); err == nil || !strings.Contains(err.Error(), "another program") {
		t.Errorf("the file of a running program: %v", err)
	}
	if l, ok := running.(*net.UnixListener); ok {
		l.SetUnlinkOnClose(false) // as a killed program leaves it
	}
	running.Close()
	again, err := Options{}.Listen("flag", file)
	if err != nil {
		t.Fatalf("the file of a program that was killed: %v", err)
	}
	again.Close()
	if err := os.WriteFile(file.Path, []byte("text"), 0o600); err != nil {
		t.Fatal(err)
	}
	_, err = Options{}.Listen("flag", file)
	if text, _ := os.ReadFile(file.Path); err == nil || string(text) != "text" {
		t.Errorf("a file that is no socket: %v, and it has %q", err, text)
	}
}
