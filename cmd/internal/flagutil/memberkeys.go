package flagutil

import (
	"fmt"
	"strings"

	"althing/internal/signing"
)

// MemberKeys is a flag with public keys by member name.
type MemberKeys map[string]signing.Public

// UnmarshalText reads NAME=KEY,NAME=KEY. Each member has one key, and each key one member.
func (m *MemberKeys) UnmarshalText(b []byte) error {
	all, owners := make(MemberKeys), make(map[signing.Public]string)
	for entry := range strings.SplitSeq(string(b), ",") {
		name, text, ok := strings.Cut(strings.TrimSpace(entry), "=")
		if !ok || name == "" {
			return fmt.Errorf("expected NAME=KEY, with commas between them, and not %q", entry)
		}
		var k signing.Public
		if err := k.UnmarshalText([]byte(text)); err != nil {
			return fmt.Errorf("the key of %s: %w", name, err)
		}
		if _, twice := all[name]; twice {
			return fmt.Errorf("%s is named twice", name)
		}
		if other, used := owners[k]; used {
			return fmt.Errorf("%s and %s have the same key: whoever has it would speak for both", other, name)
		}
		all[name], owners[k] = k, name
	}
	*m = all
	return nil
}
