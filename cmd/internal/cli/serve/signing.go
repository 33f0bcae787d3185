package serve

import (
	"errors"
	"io/fs"
	"path/filepath"

	"althing/cmd/internal/flagutil"
	"althing/cmd/internal/instance"
	"althing/internal/signing"
	"althing/internal/terminal"
	"althing/process"
)

// signingFlags are for protocols that survive members that lie.
type signingFlags struct {
	SigningKey   string              `placeholder:"FILE"`
	MemberKeys   flagutil.MemberKeys `placeholder:"NAME=KEY,..."`
	OperatorKeys []signing.Public    `placeholder:"KEY,..."`
}

// FlagHelp implements terminal.FlagHelper.
func (signingFlags) FlagHelp() map[string]string {
	return map[string]string{
		"signing-key": "File with this member's private key, for protocols that survive members that lie (default: " +
			"signing.key in the data directory); see althing keys.",
		"member-keys": "Public keys of all founding members: NAME=KEY, with commas between them. A member that " +
			"joins takes these or the current members' keys, and learns the rest if enough of them remain. Later " +
			"starts know them.",
		"operator-keys": "Public keys of those who may add and remove members, for protocols that survive members " +
			"that lie, with commas between them; see althing proxy --operator-key.",
	}
}

// signing reads the member's key, if the protocol needs one.
func (s *Command) signing(p *instance.Config) error {
	c := &p.Member
	if c.Protocol.Facts.Faults != process.Byzantine {
		const why = "members of protocol %s do not sign: leave it out, or choose a protocol that survives members " +
			"that lie, such as pbft"
		switch {
		case s.SigningKey != "":
			return terminal.Wrong("signing-key", s.SigningKey, why, c.Protocol.Name)
		case len(s.MemberKeys) > 0:
			return terminal.Wrong("member-keys", "…", why, c.Protocol.Name)
		case len(s.OperatorKeys) > 0:
			return terminal.Wrong("operator-keys", "…", why, c.Protocol.Name)
		}
		return nil
	}
	name := s.SigningKey
	if name == "" {
		name = filepath.Join(p.Dir, instance.SigningKeyFile)
	}
	k, err := signing.Load(name)
	if errors.Is(err, fs.ErrNotExist) {
		return terminal.Wrong("signing-key", name, "the file does not exist; create the member's key with\n\n"+
			"    althing keys new %s", name)
	}
	c.Signing.Key, c.Signing.Members, c.Signing.Operators = k, s.MemberKeys, s.OperatorKeys
	return err
}
