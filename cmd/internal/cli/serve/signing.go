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
	"althing/server/mode/bft"
)

// signingFlags are for Byzantine fault-tolerant protocols.
type signingFlags struct {
	SigningKey   string              `placeholder:"FILE"`
	MemberKeys   flagutil.MemberKeys `placeholder:"NAME=KEY,..."`
	OperatorKeys []signing.Public    `placeholder:"KEY,..."`
}

// FlagHelp implements terminal.FlagHelper.
func (signingFlags) FlagHelp() map[string]string {
	return map[string]string{
		"signing-key": "File with this member's private key, for Byzantine fault-tolerant (BFT) protocols (default: " +
			"signing.key in the data directory); see althing keys.",
		"member-keys": "Public keys of all founding members, as NAME=KEY,NAME=KEY. A joining member takes these or " +
			"the current members' keys, and learns the rest if enough of them remain. Later starts do not need the " +
			"flag.",
		"operator-keys": "Public keys that may add and remove members of a Byzantine cluster, separated by commas; " +
			"see althing proxy --operator-key. In a consortium they approve for this member; see althing tx change.",
	}
}

// configureSigning reads the member's key, if the protocol needs one.
func (s *Command) configureSigning(cfg *instance.Config) error {
	c := &cfg.Member
	if c.Protocol.Facts.Faults != process.Byzantine {
		const why = "members of protocol %s do not sign: leave it out, or choose a Byzantine fault-tolerant " +
			"protocol, such as pbft"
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
	if isUnregistered(cfg) {
		if s.SigningKey != "" {
			return terminal.Wrong("signing-key", s.SigningKey, "a miner that joins an open network signs nothing: "+
				"leave it out. A founder that has lost its data starts with its first flags, and without --join")
		}
		return nil
	}
	name := s.SigningKey
	if name == "" {
		name = filepath.Join(cfg.Dir, instance.SigningKeyFile)
	}
	k, err := signing.Load(name)
	if errors.Is(err, fs.ErrNotExist) {
		orJoin := ""
		if c.Protocol.Facts.Seals {
			orJoin = "\n\nA miner of an open network needs no key: start it with --join and an empty data directory"
		}
		return terminal.Wrong("signing-key", name, "the file does not exist; create the member's key with\n\n"+
			"    althing keys new %s%s", name, orJoin)
	}
	cfg.Mode.Signing = bft.Signing{Key: k, Members: s.MemberKeys, Operators: s.OperatorKeys}
	return err
}
