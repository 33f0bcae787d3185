package ethrpc

import (
	"bytes"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"
)

// The examples are those of the Ethereum wiki. A real node checks whole transactions in internal/e2e.
func TestRLP(t *testing.T) {
	long := bytes.Repeat([]byte{'a'}, 56)
	for want, got := range map[string][]byte{
		"80": rlpUint(0), "0f": rlpUint(15), "8180": rlpUint(128), "820400": rlpUint(1024), "c0": rlpList(),
		"00": rlpBytes([]byte{0}), "c88363617483646f67": rlpList(rlpBytes([]byte("cat")), rlpBytes([]byte("dog"))),
		fmt.Sprintf("b7%x", long[1:]): rlpBytes(long[1:]), fmt.Sprintf("b838%x", long): rlpBytes(long),
		"8180 ": rlpNumber([]byte{0, 0, 0x80}),
	} {
		if fmt.Sprintf("%x", got) != strings.TrimSpace(want) {
			t.Errorf("got %x, want %s", got, want)
		}
	}
}

func TestBadResponses(t *testing.T) {
	for _, c := range []struct {
		status     int
		body, want string
	}{
		{200, `<html>`, "not JSON-RPC"},
		{200, `{}`, "not JSON-RPC"},
		{429, `slow down`, "HTTP 429"},
		{200, `{"result":"12"}`, "not a hexadecimal number"},
		{200, `{"result":"0x10000000000000000"}`, "at most 64 bits"},
		{400, `{"error":{"code":-1,"message":"no\nway"}}`, `no\nway`},
		{200, strings.Repeat(" ", maxResponseBytes), "too large"},
	} {
		node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			w.WriteHeader(c.status)
			io.WriteString(w, c.body)
		}))
		client, err := New(node.URL+"/secret", time.Minute)
		if err != nil {
			t.Fatal(err)
		}
		_, err = client.ChainID(t.Context())
		if err == nil || !strings.Contains(err.Error(), c.want) || strings.Contains(err.Error(), "secret") {
			t.Errorf("%.40s: got %v, want %q without the URL's path", c.body, err, c.want)
		}
		node.Close()
	}
}

func TestRepeatedKeyIsHidden(t *testing.T) {
	const key = "0123456789abcdef"
	node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Write([]byte(`{"error": {"message": "invalid key ` + key + `"}}`))
	}))
	defer node.Close()
	for _, path := range []string{"/v3/" + key, "/?key=" + key} {
		c, err := New(node.URL+path, time.Minute)
		if err == nil {
			err = c.Do(t.Context(), nil, "eth_chainId")
		}
		if !Says(err, "invalid key") || strings.Contains(err.Error(), key) {
			t.Error(err)
		}
	}
}
