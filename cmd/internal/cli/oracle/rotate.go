package oracle

import (
	"cmp"
	"crypto/ed25519"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"althing/internal/signing"
	"althing/internal/terminal"
	"althing/internal/textfile"
	"althing/oracle/evm"
	"althing/oracle/feeds"
	"althing/oracle/rotation"
	"althing/server/member/core"
	"althing/server/oraclenode/client"
)

// rotationsName is the file beside a configuration that has the network's rotations.
const rotationsName = "rotations.json"

func rotationsBeside(config string) string { return filepath.Join(filepath.Dir(config), rotationsName) }

// loadRotations reads a file of rotations. A missing one has none.
func loadRotations(file string) (all []*rotation.Rotation, err error) {
	if _, err := os.Stat(file); errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	text, err := textfile.ReadFile(file, client.MaxAnswerBytes)
	if err != nil {
		return nil, terminal.Ending(err, terminal.ExitUsage)
	}
	if err := json.Unmarshal(text, &all); err != nil || slices.Contains(all, nil) || len(all) > client.MaxRotations {
		return nil, badFile(file, "expected a list of at most %d rotations, as althing oracle rotate writes it: get "+
			"the file from an operator, at /v1/rotations", client.MaxRotations)
	}
	return all, nil
}

// replaceFile writes a file atomically and durably.
func replaceFile(file string, content any) error {
	text, err := json.MarshalIndent(content, "", "  ")
	if err == nil {
		err = core.OS{}.WriteFile(file, append(text, '\n'))
	}
	if err != nil {
		return err
	}
	return os.Chmod(file, 0o644) // It has no secret, and other users may share the configuration.
}

// operatorKeyFlags name the key of an operator.
type operatorKeyFlags struct {
	DataDir    string `default:"oracle-data" placeholder:"DIR" help:"Data directory of this operator."`
	SigningKey string `placeholder:"FILE" help:"Private key (default: signing.key in the data directory)."`
}

func (f *operatorKeyFlags) key() (ed25519.PrivateKey, error) {
	file := cmp.Or(f.SigningKey, filepath.Join(f.DataDir, keyName))
	key, err := signing.Load(file)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, terminal.Wrong("signing-key", file, "the file does not exist; name this operator's --data-dir")
	} else if err != nil {
		return nil, terminal.Ending(err, terminal.ExitUsage)
	}
	return key, nil
}

type addressCommand struct{ operatorKeyFlags }

// Run prints the line for the operator's entry in the configuration.
func (a *addressCommand) Run(to *terminal.Output) error {
	key, err := a.key()
	if err == nil {
		_, err = fmt.Fprintf(to.Out, "evm: %s\n", evm.OperatorKey(key).Address())
	}
	return err
}

type rotateCommand struct {
	Next string `arg:"" help:"Configuration with the next operators, and the next epoch."`
	networkFlags
	operatorKeyFlags
}

// Run adds this operator's signatures to the rotations beside the next configuration.
func (r *rotateCommand) Run(to *terminal.Output) error {
	current, err := r.network()
	if err != nil {
		return err
	}
	next, err := (&networkFlags{r.Next}).network()
	if err != nil {
		return err
	}
	if next.Epoch != current.Epoch+1 {
		return badFile(r.Next, "it has epoch %d, and %s has %d: give it the line \"epoch: %d\"", next.Epoch, r.Config,
			current.Epoch, current.Epoch+1)
	}
	key, err := r.key()
	if err != nil {
		return err
	}
	all, proposed, err := propose(current, next)
	if err == nil {
		err = proposed.Sign(key, current.Targets)
	}
	if err != nil {
		return badFile(r.Next, "%w", err)
	}
	if err := r.commit(proposed); err != nil {
		return err
	}
	if err := replaceFile(rotationsBeside(r.Next), all); err != nil {
		return err
	}
	return describeRotation(proposed, current.Targets, rotationsBeside(r.Next), to)
}

// propose returns all rotations, and among them the one between two configurations.
func propose(current, next *feeds.Config) (all []*rotation.Rotation, proposed *rotation.Rotation, err error) {
	proposed = &rotation.Rotation{Format: rotation.Format, From: *current.Set(), To: *next.Set()}
	for _, r := range slices.Concat(next.Rotations, current.Rotations) {
		switch {
		case slices.ContainsFunc(all, func(other *rotation.Rotation) bool { return other.To.Epoch == r.To.Epoch }):
			continue
		case r.To.Epoch != next.Epoch:
		case r.Digest() == proposed.Digest():
			proposed = r
		default:
			return nil, nil, fmt.Errorf("the %s beside it has another rotation to epoch %d: all who sign need the "+
				"same names, keys, evm and api in both files", rotationsName, next.Epoch)
		}
		all = append(all, r)
	}
	if !slices.Contains(all, proposed) {
		all = append(all, proposed)
	}
	slices.SortFunc(all, func(a, b *rotation.Rotation) int { return cmp.Compare(a.To.Epoch, b.To.Epoch) })
	return all, proposed, nil
}

// commit records the successor that this operator signs for an epoch, and refuses another one. With two, readers and
// contracts could follow different operators.
func (r *rotateCommand) commit(proposed *rotation.Rotation) error {
	network, err := proposed.From.Open()
	if err != nil {
		return err
	}
	id := network.ID()
	file := filepath.Join(r.DataDir, fmt.Sprintf("rotation-%x-%d.json", id[:8], proposed.To.Epoch))
	signed, err := loadRotations(file)
	if err != nil {
		return err
	}
	if len(signed) > 0 && signed[0].Digest() != proposed.Digest() {
		return fmt.Errorf("this operator has signed another rotation to epoch %d, which is in %s: complete that "+
			"one and rotate again, or, only if all copies of it are destroyed, delete the file", proposed.To.Epoch, file)
	}
	return replaceFile(file, []*rotation.Rotation{proposed})
}

func describeRotation(r *rotation.Rotation, targets []evm.Target, file string, to *terminal.Output) error {
	names, needed, err := r.Approvals()
	if err != nil {
		return err
	}
	w := table(to)
	fmt.Fprintf(w, "operator of epoch %d\tkey\tevm\tapi\n", r.To.Epoch)
	for _, o := range r.To.Operators {
		address := "none"
		if o.EVM != (evm.Address{}) {
			address = o.EVM.String()
		}
		fmt.Fprintf(w, "%s\t%s\t%s\t%s\n", o.Name, signing.Public(o.Key), address, o.API)
	}
	fmt.Fprintf(w, "\nSigned by %s: %d of the %d that it needs.\n", strings.Join(names, ", "), len(names), needed)
	complete := len(names) >= needed
	for _, t := range targets {
		if _, ok := r.Call(t); complete && !ok {
			complete = false
			fmt.Fprintf(w, "Too few have signed for the target %s, which some lack in their configuration.\n", t.Name)
		}
	}
	if complete {
		fmt.Fprintf(w, "It is complete. Start the new operators with the new configuration, and %s beside it.\n", file)
	} else {
		fmt.Fprintf(w, "Pass %s on to another operator.\n", file)
	}
	return w.Flush()
}
