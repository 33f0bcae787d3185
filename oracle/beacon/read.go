package beacon

import (
	"bytes"
	"cmp"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strings"
)

// Hex is bytes that JSON has in hexadecimal.
type Hex []byte

func (h Hex) String() string { return hex.EncodeToString(h) }

// MarshalText returns the digits in lower case.
func (h Hex) MarshalText() ([]byte, error) { return hex.AppendEncode(nil, h), nil }

// UnmarshalText reads digits in either case, with or without 0x.
func (h *Hex) UnmarshalText(text []byte) (err error) {
	if *h, err = hex.AppendDecode(nil, bytes.TrimPrefix(text, []byte("0x"))); err != nil {
		return fmt.Errorf("%.20q… is not bytes in hexadecimal", text)
	}
	return nil
}

// A Document has the chains and rounds of a text. The chains are valid; the rounds are not verified yet.
type Document struct {
	Chains []Chain
	Rounds []Round
}

// Read reads chain information and rounds as versions 1 and 2 of drand's HTTP API print them: JSON objects,
// one after another or in arrays. It ignores unknown fields.
func Read(text []byte) (doc Document, err error) {
	d := json.NewDecoder(bytes.NewReader(text))
	for depth := 0; ; {
		token, err := d.Token()
		switch {
		case err == io.EOF && depth == 0:
			return doc, nil
		case token == json.Delim('[') && depth == 0:
			depth++
		case token == json.Delim(']'):
			depth--
		case token == json.Delim('{'):
			err = doc.readObject(d)
		case err == nil:
			err = errors.New("expected a JSON object with chain information or a round")
		}
		if errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) {
			err = errors.New("the JSON is cut off")
		} else if _, ok := errors.AsType[*json.SyntaxError](err); ok {
			err = fmt.Errorf("not JSON: %w", err)
		}
		if err != nil {
			line := 1 + bytes.Count(text[:d.InputOffset()], []byte("\n"))
			return Document{}, fmt.Errorf("beacon: line %d: %s", line, strings.TrimPrefix(err.Error(), "beacon: "))
		}
	}
}

// version1 has the names that version 2 of the API has changed, in lower case.
var version1 = map[string]string{"hash": "chain_hash", "grouphash": "genesis_seed", "schemeid": "scheme"}

// readObject reads an object behind its opening brace.
func (doc *Document) readObject(d *json.Decoder) error {
	var (
		r        Round
		c        Chain
		hash     Hex
		metadata struct{ BeaconID string }
	)
	seen, err := readFields(d, map[string]any{
		"round": &r.Number, "randomness": &r.Randomness, "signature": &r.Signature, "previous_signature": &r.Previous,
		"scheme": &c.Scheme, "public_key": &c.PublicKey, "period": &c.PeriodSeconds, "genesis_time": &c.GenesisTime,
		"genesis_seed": &c.Seed, "beacon_id": &c.ID, "chain_hash": &hash, "metadata": &metadata,
	})
	if err != nil {
		return err
	}
	if seen["round"] || seen["signature"] || seen["randomness"] || !seen["public_key"] {
		if r.Number == 0 || len(r.Signature) == 0 {
			return errors.New(`expected a round with "round" from 1 and "signature", or a chain with "public_key"`)
		}
		doc.Rounds = append(doc.Rounds, r)
	}
	if seen["public_key"] {
		// The oldest information has neither scheme nor ID.
		c.Scheme, c.ID = cmp.Or(c.Scheme, Chained), cmp.Or(c.ID, metadata.BeaconID, "default")
		if err := c.Validate(); err != nil {
			return err
		}
		if len(hash) > 0 && !bytes.Equal(hash, c.Hash()) {
			return fmt.Errorf("the chain information was changed: its hash is %s, not the one that it names", c.Hash())
		}
		doc.Chains = append(doc.Chains, c)
	}
	return nil
}

// readFields fills the targets, by name. It refuses a field that stands twice, in any spelling: another
// program might use the value that was not verified.
func readFields(d *json.Decoder, targets map[string]any) (seen map[string]bool, err error) {
	seen = map[string]bool{}
	for d.More() {
		token, err := d.Token()
		if err != nil {
			return nil, err
		}
		name := strings.ToLower(strings.ToUpper(fmt.Sprint(token))) // encoding/json also takes ſ for s
		name = cmp.Or(version1[name], name)
		target, known := targets[name]
		if !known {
			target = new(json.RawMessage)
		} else if seen[name] {
			return nil, fmt.Errorf("the field %q stands twice", name)
		}
		seen[name] = true
		if err := d.Decode(target); err != nil {
			if wrong, ok := errors.AsType[*json.UnmarshalTypeError](err); ok {
				err = fmt.Errorf("found %.40s; numbers are plain digits, and bytes are hexadecimal text", wrong.Value)
			}
			return nil, fmt.Errorf("field %.40q: %w", token, err)
		}
	}
	_, err = d.Token()
	return seen, err
}
