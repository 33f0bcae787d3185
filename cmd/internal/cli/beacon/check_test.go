package beacon

import (
	"bytes"
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"althing/internal/terminal"
	"althing/oracle/beacon"
)

// genuine is round 1000 of quicknet.
const genuine = `{"round":1000,"signature":
"b44679b9a59af2ec876b1a6b1ad52ea9b1615fc3982b19576350f93447cb1125e342b73a8dd2bacbe47e4b6b63ed5e39"}`

func TestCheck(t *testing.T) {
	text := func(v any, err error) string {
		b, _ := json.Marshal(v)
		if err != nil {
			t.Fatal(err)
		}
		return string(b)
	}
	// An impostor has a chain of its own, and calls it quicknet.
	info, impostor := text(beacon.Mainnet()[1], nil), beacon.Mainnet()[1]
	d, shares, err := beacon.Deal(impostor.Scheme, 0, 1, 1)
	impostor.PublicKey = d.Commitments[0]
	partial, _ := d.Sign(shares[0], 1000, nil)
	ownInfo, own := text(impostor, err), text(d.Combine(1000, nil, [][]byte{partial}))

	for _, c := range []struct {
		chain, output string
		files         []string
		code          int
		want          string
	}{
		{"Quicknet", "text", []string{genuine}, 0, "1000 of 2023-08-23T15:59:24Z: fe290beca10872ef"},
		{"", "text", []string{"\ufeff" + genuine + "\r\n", info}, 0, "quicknet of the League"},
		{"", "json", []string{info + genuine}, 0, `"chain_trusted": true`},
		{"", "text", []string{ownInfo, own}, 0, "anybody can make a chain"},
		{"", "json", []string{ownInfo, own}, 0, `"chain_trusted": false`},
		{impostor.Hash().String(), "text", []string{ownInfo, own}, 0, "as named by --chain"},
		{"quicknet", "text", []string{genuine, own, genuine}, 1, "1000: not valid"},
		{"quicknet", "json", []string{own}, 1, `"holds": false`},
		{"quicknet", "text", []string{ownInfo, own}, 2, "a file describes chain"},
		{strings.Repeat("0", 64), "text", []string{ownInfo, own}, 2, "a file describes chain"},
		{"", "text", []string{strings.Replace(info, "g1-rfc9380", "on-g1", 1), genuine}, 2, "the scheme"},
		{"default", "text", []string{genuine}, 2, "no previous_signature"},
		{"0x", "text", []string{info, genuine}, 2, "64 hexadecimal"},
		{"", "text", []string{genuine}, 2, "--chain=quicknet"},
		{"", "text", []string{info}, 2, "no round"},
		{"", "text", []string{info, genuine, ""}, 2, "is empty"},
		{"", "text", []string{info, genuine + "Not Found"}, 2, "line 2: not JSON"},
	} {
		command := Check{Chain: c.chain, Output: c.output}
		for _, content := range c.files {
			name := filepath.Join(t.TempDir(), "file")
			if err := os.WriteFile(name, []byte(content), 0o600); err != nil {
				t.Fatal(err)
			}
			command.Files = append(command.Files, name)
		}
		var out bytes.Buffer
		to := &terminal.Output{Out: &out, Err: &out}
		if code := to.Fail(command.Run(to)); code != c.code || !strings.Contains(out.String(), c.want) {
			t.Errorf("exit %d, want %d and %q in\n%s", code, c.code, c.want, &out)
		}
	}
}
