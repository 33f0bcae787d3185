package optimistic

import (
	"bytes"
	"fmt"
)

// MarshalBinary returns the state of the ledger, for a host other than Machine. Equal ledgers have equal bytes.
func (l *Ledger) MarshalBinary() ([]byte, error) { return replica{ledger: l}.image().data, nil }

// UnmarshalBinary replaces the state with one that MarshalBinary returned for a ledger with the same rules. After an
// error the ledger is unchanged.
func (l *Ledger) UnmarshalBinary(data []byte) error {
	r, err := readImage(bytes.NewReader(data), l.rules)
	if err != nil {
		return fmt.Errorf("optimistic: read a ledger: %w", err)
	}
	l.books = r.ledger.books
	return nil
}
