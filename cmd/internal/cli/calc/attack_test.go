package calc

import (
	"encoding/json"
	"strings"
	"testing"

	"althing/internal/terminal"
)

func TestAttacks(t *testing.T) {
	for _, c := range []struct {
		args       string
		code       int
		text, json string
	}{
		{"corruption", 0, "gains more than 200k", `"attack_pays": null`},
		{"corruption --stakes 5M,50k,2M,100k", 0, "tolerates: #2, #4", `"cost": 150000`},
		{"corruption --stakes 1,2,3,4,5,6,7", 0, "median 10 buys", `"cost": 6,`},
		{"corruption --weights 1,1,3,1", 0, "weight: #3 verdict", `"cheapest": "median"`},
		{"corruption --sources 1k,9k,2k", 0, "add independent sources", `"cost": 3000`},
		{"corruption -f 0", 0, "one operator alone", `"cost": 100000`},
		{"corruption --slashed 0 --profit 1", 1, "protects nothing", `"cost": 0`},
		{"corruption --slashed 50% --income 100k --profit 1M", 1, "stake above 800k", `"attack_pays": true`},
		{"corruption --slashed 50% --income 100k --profit 1M --stakes 801k,801k,801k,801k", 0, "not pay", "1001000"},
		{"corruption --stakes 1k,1k,1k,9k --weights 1,1,1,4 --profit 1M", 1, "stake above 1M", `"cost": 2000,`},
		{"corruption --sources 300k --profit 1M", 1, "sources must cost more than 1M", `"cheapest": "protocol"`},
		{"flashloan", 0, "17.6k to the pool", `"spot_factor": 2`},
		{"flashloan --move=-50% --profit 20k", 1, "17.6k to the pool", `"spot_factor": 0.5`},
		{"flashloan --loan 10M --fee 0 --window 24s", 0, "×2.5, geometric ×2; arbitrage takes 5M", `"cost": 5000,`},
		{"twap", 0, "×8.5 for 1 block", `"window_blocks": 150`},
		{"twap --mean geometric", 0, "×1508 for 1 block", `"blocks": 150`},
		{"twap --move=-5% --controlled 2", 0, "controlled out of reach", `"one_block": null`},
		{"twap --profit 100k", 0, "add --controlled=2", `"controlled": null`},
		{"twap --profit 100k --controlled 2", 1, "controlled price ×8.5", `"attack_pays": true`},
		{"twap --window 12s --move 300% --fee 0 --profit 10M", 1, "reserve above 20M", `"cost": 5000000`},
		{"bribe --profit 1", 1, "above 100 to each of 51", `"escrow": 5100`},
		{"bribe --penalty 300 --promise 300", 0, "chance above 20%", `"tipping_belief": 0.2`},
		{"bribe -n 19 --appeal 20% --profit 1k", 1, "penalty above 300", `"profit": 800`},
		{"bribe -n 19 --appeal 20% --profit 1k --penalty 301", 0, "not pay", `"cost": 802`},
	} {
		code, out, err := command(t, strings.Fields(c.args)...)
		if code != c.code || !strings.Contains(strings.Join(strings.Fields(out), " "), c.text) {
			t.Errorf("calc %s: exit %d, want %q in\n%s%s", c.args, code, c.text, out, err)
		}
		code, out, err = command(t, strings.Fields(c.args+" -o json")...)
		if code != c.code || !json.Valid([]byte(out)) || !strings.Contains(out, c.json) {
			t.Errorf("calc %s: exit %d, want %q in\n%s%s", c.args, code, c.json, out, err)
		}
	}
}

func TestAttacksRefuse(t *testing.T) {
	for args, want := range map[string]string{
		"corruption --stakes 100,000":  "commas",
		"corruption --stakes 5ETH":     "currency",
		"corruption --stakes=-1":       "expected 0, or",
		"corruption --stakes=":         "1 to 256",
		"corruption --weights 1,2":     "4 weights",
		"corruption --weights 1,1,1,0": "above 0",
		"corruption -f 2":              "3f+1",
		"corruption --slashed 101%":    "to 100%",
		"corruption --profit NaN":      "an amount",
		"flashloan --fee 0.3":          "with its sign",
		"flashloan --reserve 0":        "above 0",
		"flashloan --loan 0":           "expected from",
		"flashloan --loan 1 --move 1%": "without --move",
		"twap --move=-100%":            "above -100%",
		"twap --window 1s":             "blocks of 12s",
		"twap --interval 0s":           "above 0s",
		"twap --controlled=-1":         "from 0",
		"bribe --voters 0":             "from 1",
		"bribe --appeal 200%":          "to 100%",
	} {
		code, out, err := command(t, strings.Fields(args)...)
		if code != terminal.ExitUsage || out != "" || !strings.Contains(err, want) {
			t.Errorf("calc %s: exit %d, want %q in %s%s", args, code, want, out, err)
		}
	}
}
