package main

import (
	"slices"
	"strings"
	"testing"

	"althing/cmd/internal/cli/maelstrom"
	"althing/cmd/internal/cli/serve"
	"althing/cmd/internal/usable"
	"althing/protocol"
)

func protocols() []string { return usable.Sim.Names() }

// offered returns what the shell offers after the words of a command line.
func offered(t *testing.T, line string) (values []string) {
	t.Helper()
	code, out, err := command(append(append([]string{"complete", "--"}, strings.Fields(line)...), "")...)
	if code != exitOK {
		t.Fatalf("%s: exit %d: %s", line, code, err)
	}
	for l := range strings.Lines(out) {
		value, _, _ := strings.Cut(l, "\t")
		values = append(values, value)
	}
	return values
}

// TestCompletionOffersWhatIsAccepted asks each command's own validation about every protocol.
func TestCompletionOffersWhatIsAccepted(t *testing.T) {
	serves := func(name string) error { _, err := serve.FindProtocol(name); return err }
	onMaelstrom := func(workload string) func(string) error {
		return func(name string) error {
			_, err := (&maelstrom.Command{Workload: workload, Protocol: name}).Options()
			return err
		}
	}
	for line, accepts := range map[string]func(string) error{
		"serve --protocol":                          serves,
		"up --protocol":                             serves,
		"maelstrom --protocol":                      onMaelstrom("lin-kv"),
		"maelstrom --workload=broadcast --protocol": onMaelstrom("broadcast"),
		"maelstrom --workload echo --protocol":      onMaelstrom("echo"),
	} {
		values := offered(t, line)
		for _, p := range protocol.Steppable {
			if err := accepts(p.Name); slices.Contains(values, p.Name) != (err == nil) {
				t.Errorf("%s %s: offered are %q, and validation says: %v", line, p.Name, values, err)
			}
		}
	}
}

// TestCompletionAgreesWithErrors compares the offer with the list in the error for an unknown value.
func TestCompletionAgreesWithErrors(t *testing.T) {
	for _, line := range []string{"serve --protocol", "sim run", "explore states", "explore flp",
		"sim compare --protocols", "sim compare --scenario", "check FILE --model", "check FILE --format",
		"check FILE --consistency", "check FILE --model list-append --consistency", "check headers FILE --network",
		"plan --nodes=3 --problem", "plan --nodes=3 --problem=consensus --consistency",
		"plan --nodes=3 --problem=consensus --emit", "maelstrom --workload"} {
		values := offered(t, line)
		code, _, message := command(append(strings.Fields(line), "nonesuch")...)
		if code != exitUsage || len(values) == 0 {
			t.Fatalf("%s nonesuch: exit %d, and %d values are offered: %s", line, code, len(values), message)
		}
		listed := strings.FieldsFunc(message, func(r rune) bool { return strings.ContainsRune(" ,:'\n", r) })
		for _, v := range values {
			if !slices.Contains(listed, v) {
				t.Errorf("%s: %s is offered, but the error is: %s", line, v, message)
			}
		}
	}
}
