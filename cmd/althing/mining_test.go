package main

import (
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// The first two headers of Bitcoin's main network.
const (
	block0 = "01000000" + "0000000000000000000000000000000000000000000000000000000000000000" +
		"3ba3edfd7a7b12b27ac72c3e67768f617fc81bc3888a51323a9fb8aa4b1e5e4a" + "29ab5f49ffff001d1dac2b7c\n"
	block1 = "01000000" + "6fe28c0ab6f1b372c1a6a246ae63f74f931e8365e15a089c68d6190000000000" +
		"982051fd1e4ba744bbbe680e1fee14677ba1a3c3540bf7b1cdb606e857233e0e" + "61bc6649ffff001d01e36299\n"
)

// coinbase is the only transaction of block 0.
const coinbase = "01000000010000000000000000000000000000000000000000000000000000000000000000ffffffff4d04ffff001d01" +
	"04455468652054696d65732030332f4a616e2f32303039204368616e63656c6c6f72206f6e206272696e6b206f662073" +
	"65636f6e64206261696c6f757420666f722062616e6b73ffffffff0100f2052a01000000434104678afdb0fe55482719" +
	"67f1a67130b7105cd6a828e03909a67962e0ea1f61deb649f6bc3f4cef38c4f35504e51ec112de5c384df7ba0b8d578a" +
	"4c702b6bf11d5fac00000000"

func TestCheckHeaders(t *testing.T) {
	dir, other := t.TempDir(), strings.Replace(block1, "01e36299", "02e36299", 1)
	for _, c := range []struct {
		text, args string
		code       int
		says       string
	}{
		{block0 + block1, "", exitOK, "main: holds (2 headers"},
		{block0 + block1, "-o json", exitOK, `"lastHash": "00000000839a8e68`},
		{block0 + block1, "--network testnet3", exitUsage, "add --network main"},
		{block0 + block1, "--network dogecoin", exitUsage, "expected one of main, testnet3, testnet4, signet, regtest"},
		{block0 + block1, "--height=-2", exitUsage, "at least 0"},
		{block0 + other, "", exitBad, "rule      high-hash: its hash is above"},
		{block0 + other, "-o json", exitBad, `"height": 1`},
		{block0 + block1[:80], "", exitUsage, "line 2: the last header is cut off"},
		{block0 + block1[:80], "-o json", exitUsage, `"holds": false`},
		{block1, "", exitUsage, "--height"},
		{block1, "--height 1", exitOK, "given     the target of block 1;"},
	} {
		path := filepath.Join(dir, "headers")
		if err := os.WriteFile(path, []byte(c.text), 0o600); err != nil {
			t.Fatal(err)
		}
		code, out, err := command(append([]string{"check", "headers", path}, strings.Fields(c.args)...)...)
		if code != c.code || !strings.Contains(out+err, c.says) {
			t.Errorf("%s: exit %d, without %q:\n%s%s", c.args, code, c.says, out, err)
		}
		if strings.Contains(c.args, "json") && !json.Valid([]byte(out)) {
			t.Errorf("no JSON: %s", out)
		}
	}
	if code, _, _ := command("check", "headers", filepath.Join(dir, "none")); code != exitUsage {
		t.Errorf("a file that is not there: exit %d", code)
	}
}

// TestCheckTimestamp proves that the first coinbase existed when block 0 was mined: its digest, hashed once more, is
// the Merkle root there.
func TestCheckTimestamp(t *testing.T) {
	dir := t.TempDir()
	keep := func(name, data string) string {
		path := filepath.Join(dir, name)
		if err := os.WriteFile(path, []byte(data), 0o600); err != nil {
			t.Fatal(err)
		}
		return path
	}
	file, err := hex.DecodeString(coinbase)
	if err != nil {
		t.Fatal(err)
	}
	digest := sha256.Sum256(file)
	begin := "\x00OpenTimestamps\x00\x00Proof\x00\xbf\x89\xe2\xe8\x84\xe8\x92\x94\x01\x08" + string(digest[:])
	const inBitcoin = "\x00\x05\x88\x96\x0d\x73\xd7\x19\x01\x01"
	const promised = "\x00\x83\xdf\xe3\x0d\x2e\xf9\x0c\x8e\x0c\x0bhttps://a.b"
	headers, other := keep("headers", block0+block1), keep("other", "of something else")
	good := keep("tx.ots", begin+"\xff\x08"+inBitcoin+"\x00"+promised)
	keep("tx", string(file))
	wrong := keep("wrong.ots", begin+"\x08"+inBitcoin+"\x01")
	waits := keep("waits.ots", begin+promised)
	later := keep("later.ots", begin+"\x08"+inBitcoin+"\x02")
	hexDigest := hex.EncodeToString(digest[:])
	for _, c := range []struct {
		code int
		says string
		args []string
	}{
		{exitOK, "tx.ots: the file existed before 2009-01-03T18:15:05Z", []string{good, "--headers", headers}},
		{exitOK, `"existedBefore": "2009-01-03T18:15:05Z"`, []string{good, "--headers", headers, "-o", "json"}},
		{exitBad, "another file", []string{good, "--headers", headers, "--file", other}},
		{exitBad, "another file", []string{good, "--headers", headers, "--digest", "00" + hexDigest[2:]}},
		{exitBad, "does NOT lead", []string{wrong, "--headers", headers, "--digest", hexDigest}},
		{exitUnknown, "run ots upgrade", []string{waits, "--headers", headers, "--digest", hexDigest}},
		{exitUnknown, "does not have this block", []string{later, "--headers", headers, "--digest", hexDigest}},
		{exitUnknown, "name a file of headers", []string{good}},
		{exitUsage, "--file", []string{wrong, "--headers", headers}},
		{exitUsage, "64 digits", []string{good, "--digest", "00"}},
		{exitUsage, "hexadecimal", []string{good, "--digest", "none"}},
		{exitUsage, "no proof", []string{other}},
		{exitUsage, "no hexadecimal digit", []string{good, "--headers", other}},
		{exitUsage, "no such file", []string{filepath.Join(dir, "none.ots")}},
	} {
		code, out, err := command(append([]string{"check", "timestamp"}, c.args...)...)
		if code != c.code || !strings.Contains(out+err, c.says) {
			t.Errorf("%v: exit %d, without %q:\n%s%s", c.args, code, c.says, out, err)
		}
	}
}

func TestRaces(t *testing.T) {
	for _, c := range []struct {
		args string
		code int
		says string
	}{
		{"--attacker 0.3", exitOK, "formula    15.64% (Rosenfeld): within the interval"},
		{"--attacker 30% --delay 1m --blocks 3", exitOK, "with a delay of 1m0s and a block every 10m0s): within"},
		{"--attacker 0.3 --strategy selfish --runs 1000", exitOK, "formula    27.31% (Eyal and Sirer): within"},
		{"--attacker 0.3 --strategy selfish --gamma 50%", exitOK, "withholding pays above 25% of the power"},
		{"--attacker 0.1 --strategy eclipse --eclipsed 10%", exitOK, "duration   5h0m0s on average"},
		{"--regions all --nodes 300 --height 2", exitOK, "300 miners in 8 regions, a block every 10m0s: 2 blocks"},
		{"--regions VA,IR --nodes 9 --interval 5s --attacker 0.3", exitOK, "ms and a block every 5s): within"},
		{"--regions all --nodes 5000", exitUsage, "from 2 to 4096"},
		{"--regions all --delay 1s", exitUsage, "the delay is measured"},
		{"--regions moon", exitUsage, "--regions=moon"},
		{"--nodes 2000", exitUsage, "add --regions=all"},
		{"--attacker 0.6", exitUsage, "reverses each payment in the end"},
		{"--attacker 3", exitUsage, "above 0 and below 1"},
		{"--strategy selfish", exitUsage, "--attacker=0"},
		{"--attacker 0.3 --strategy finney", exitUsage, "expected one of private, selfish, eclipse"},
		{"--attacker 0.3 --gamma 0.5", exitUsage, "with --strategy selfish"},
		{"--attacker 0.3 --eclipsed 0.5", exitUsage, "with --strategy eclipse"},
		{"--attacker 0.3 --strategy selfish --delay 1s", exitUsage, "with --strategy private"},
	} {
		code, out, err := command(append([]string{"sim", "nakamoto"}, strings.Fields(c.args)...)...)
		if code != c.code || !strings.Contains(out+err, c.says) {
			t.Errorf("%s: exit %d, without %q:\n%s%s", c.args, code, c.says, out, err)
		}
	}
	code, _, err := command("sim", "raft", "--attacker=0.3")
	if code != exitUsage || !strings.Contains(err, "nakamoto") {
		t.Errorf("raft: exit %d, %s", code, err)
	}
}
