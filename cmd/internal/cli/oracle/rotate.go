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

func (f *operatorKeyFlags) file() string {
	return cmp.Or(f.SigningKey, filepath.Join(f.DataDir, keyName))
}

func (f *operatorKeyFlags) key() (ed25519.PrivateKey, error) {
	file := f.file()
	key, err := signing.Load(file)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, terminal.Wrong("signing-key", file, "the file does not exist; name the operator's --data-dir, or "+
			"create a new operator's key with\n\n    althing keys new %s", file)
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
	Next   string `arg:"" help:"Configuration with the next operators, and the next epoch."`
	Digest string `placeholder:"HEX" help:"Sign the rotation with this digest. Without it, only show the rotation."`
	networkFlags
	operatorKeyFlags
}

// digestBytes is how much of a digest operators compare: too much for a collision.
const digestBytes = 20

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
	if i := slices.IndexFunc(next.Targets, func(t evm.Target) bool { return !hasTarget(current, t) }); i >= 0 {
		return badFile(r.Next, "%s lacks the target %s, whose contract would stay with the old operators: add it there",
			r.Config, next.Targets[i].Name)
	}
	earlier, proposed := propose(current, next)
	sum := proposed.Digest()
	digest := fmt.Sprintf("%x", sum[:digestBytes])
	if r.Digest != "" && r.Digest != digest {
		return terminal.Wrong("digest", r.Digest, "this rotation has another one: all who sign need the same names, "+
			"keys, evm and api in both files")
	}
	key, err := r.key()
	if err != nil {
		return err
	}
	// Without a digest the signatures are dropped, but every refusal shows before any operator has committed itself.
	if err := proposed.Sign(key, current.Targets); err != nil {
		return badFile(r.Next, "%w", err)
	}
	previous := func(x *rotation.Rotation) bool { return x.To.Is(&proposed.From) }
	if current.Epoch > 1 && !slices.ContainsFunc(earlier, previous) {
		fmt.Fprintf(to.Err, "Warning: %s lacks the rotation to epoch %d, so earlier readers could not follow. "+
			"Get the file from another operator, at /v1/rotations.\n", rotationsBeside(r.Config), current.Epoch)
	}
	if r.Digest == "" {
		listOperators(&proposed.To, to)
		_, err := fmt.Fprintf(to.Out, "\nNothing is signed yet. Check that all operators see the same digest, and "+
			"then add\n\n    --digest %s\n", digest)
		return err
	}
	if err := r.commit(proposed); err != nil {
		return err
	}
	if err := replaceFile(rotationsBeside(r.Next), append(earlier, proposed)); err != nil {
		return err
	}
	return describeRotation(proposed, current.Targets, rotationsBeside(r.Next), to)
}

func hasTarget(c *feeds.Config, t evm.Target) bool {
	same := func(x evm.Target) bool { return x.ChainID == t.ChainID && x.Address == t.Address }
	return slices.ContainsFunc(c.Targets, same)
}

// propose returns the rotation between two configurations, with the signatures that the next one has beside it. The
// earlier rotations are this operator's own copies, because another signer could have damaged those that it passed on.
func propose(current, next *feeds.Config) (earlier []*rotation.Rotation, proposed *rotation.Rotation) {
	proposed = &rotation.Rotation{Format: rotation.Format, From: *current.Set(), To: *next.Set()}
	same := func(r *rotation.Rotation) bool { return r.Digest() == proposed.Digest() }
	if i := slices.IndexFunc(next.Rotations, same); i >= 0 {
		proposed = next.Rotations[i]
	}
	return slices.DeleteFunc(slices.Clone(current.Rotations), func(r *rotation.Rotation) bool {
		return r.To.Epoch > current.Epoch || !r.Complete()
	}), proposed
}

// commit records, beside the key, the successor that this operator signs for an epoch, and refuses another one. With
// two, readers and contracts could follow different operators.
func (r *rotateCommand) commit(proposed *rotation.Rotation) error {
	file := fmt.Sprintf("%s.rotation-%d.json", r.file(), proposed.To.Epoch)
	signed, err := loadRotations(file)
	if err != nil {
		return err
	}
	if len(signed) > 0 && signed[0].Forks(proposed) {
		return fmt.Errorf("this operator has signed another rotation to epoch %d, which is in %s: complete that one, "+
			"and then rotate again", proposed.To.Epoch, file)
	}
	return replaceFile(file, []*rotation.Rotation{proposed})
}

func listOperators(s *rotation.Set, to *terminal.Output) {
	w := table(to)
	fmt.Fprintf(w, "Network %s, epoch %d:\n\noperator\tkey\tevm\tapi\n", s.Network, s.Epoch)
	for _, o := range s.Operators {
		address := "none"
		if o.EVM != (evm.Address{}) {
			address = o.EVM.String()
		}
		fmt.Fprintf(w, "%s\t%s\t%s\t%s\n", o.Name, signing.Public(o.Key), address, o.API)
	}
	w.Flush()
}

func describeRotation(r *rotation.Rotation, targets []evm.Target, file string, to *terminal.Output) error {
	names, needed, err := r.Approvals()
	if err != nil {
		return err
	}
	fmt.Fprintf(to.Out, "Signed by %s: %d of the %d that it needs.\n", strings.Join(names, ", "), len(names), needed)
	complete := len(names) >= needed
	for _, t := range targets {
		if _, ok := r.Call(t); len(names) >= needed && !ok {
			complete = false
			fmt.Fprintf(to.Out, "Too few have signed for the target %s: they must add it, and sign again.\n", t.Name)
		}
	}
	if !complete {
		_, err = fmt.Fprintf(to.Out, "Pass %s on to another operator.\n", file)
		return err
	}
	_, err = fmt.Fprintf(to.Out, "It is complete. Give %s to all old and new operators, to put beside their "+
		"configuration.\n", file)
	return err
}
