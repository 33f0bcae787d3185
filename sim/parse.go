package sim

import (
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"althing/sim/fault"
)

// ErrDrawn is returned for options that an earlier version wrote, if the seed now gives
// other random choices.
var ErrDrawn = errors.New("this version draws other random choices from the same seed")

// ParseOptions reads the text that Options.String wrote. It takes the numbers of nodes,
// clients, keys and the rate that the seed drew from the text. It returns ErrDrawn if the
// seed now gives other random choices.
func ParseOptions(text string) (Options, error) {
	var o Options
	if !strings.HasPrefix(text, "seed=") {
		return o, fmt.Errorf("parse options: %q: not the options of a simulation", text)
	}
	for _, word := range strings.Fields(text) {
		key, value, ok := strings.Cut(word, "=")
		if !ok || strings.HasSuffix(value, "ppm") {
			continue // "| drawn:", and kinds of faults
		}
		var err error
		switch key {
		case "seed":
			o.Seed, err = strconv.ParseUint(value, 10, 64)
		case "duration":
			o.Duration, err = time.ParseDuration(value)
		case "settle":
			o.Settle, err = time.ParseDuration(value)
		case "faults":
			o.Faults, err = fault.Parse(value)
		case "drift":
			o.Process.Drift, err = strconv.ParseFloat(value, 64)
		case "nodes":
			o.Nodes, err = strconv.Atoi(value)
		case "liars":
			o.Liars, err = strconv.Atoi(value)
		case "clients":
			o.Clients, err = strconv.Atoi(value)
			o.NoClients = o.Clients == 0
		case "keys":
			o.Keys, err = strconv.Atoi(value)
		case "rate":
			o.Rate, err = strconv.Atoi(value)
		}
		if err != nil {
			return Options{}, fmt.Errorf("parse options: %q: %w", word, err)
		}
	}
	o.TwinsOnly = o.Liars > 0 && !strings.Contains(text, " adversary=")
	if o.Nodes < 1 || o.Nodes > MaxNodes || o.Liars < 0 || o.Clients < 0 || o.Clients > MaxClients || o.Duration <= 0 ||
		o.Duration > 24*time.Hour || o.Settle <= 0 || o.Settle > 24*time.Hour || o.Keys < 1 || o.Rate < 1 ||
		o.Rate > 100_000 || o.Keys > 1000 {
		return Options{}, fmt.Errorf("parse options: %q: not the options of a simulation", text)
	}
	if now := o.String(); now != text {
		return Options{}, fmt.Errorf("%w:\nwas  %s\nis   %s", ErrDrawn, text, now)
	}
	return o, nil
}
