package oracle

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"reflect"

	"althing/internal/terminal"
	"althing/internal/textfile"
	"althing/oracle"
	"althing/oracle/feeds"
	"althing/oracle/rotation"
	"althing/server/oraclenode/client"
)

type verifyCommand struct {
	File string `arg:"" help:"Reports or proofs in JSON; - is standard input."`
	networkFlags
	ageFlag
	outputFlag
}

// claims are what a file has.
type claims struct {
	Reports []*oracle.Document `json:"reports,omitempty"`
	Lies    []*oracle.Conflict `json:"lies,omitempty"`
}

// Run prints the content of a file only if all of it is genuine.
func (v *verifyCommand) Run(to *terminal.Output) error {
	c, err := v.network()
	if err != nil {
		return err
	}
	text, err := textfile.ReadFile(v.File, client.MaxAnswerBytes)
	if err != nil {
		return terminal.Ending(err, terminal.ExitUsage)
	}
	var found claims
	if err := found.read(text); err != nil {
		return badFile(v.File, "%w; expected a report in JSON, as althing oracle get -o json prints it", err)
	}
	current := c.Follow()
	c = found.signedIn(c)
	if err := found.verify(c.Network); err != nil {
		return fmt.Errorf("NOT VALID for the network in %s: %w", v.Config, err)
	}
	if retired := c.Network.ID() != current.Network.ID(); retired && v.MaxAge != nil {
		return fmt.Errorf("it is signed by the operators of epoch %d, who have handed over: they cannot vouch for its "+
			"age", c.Epoch)
	} else if retired {
		fmt.Fprintf(to.Err, "The operators of epoch %d have signed it, and have since handed over.\n", c.Epoch)
	}
	if err := v.fresh(found.Reports...); err != nil {
		return err
	}
	if v.Output == "json" {
		return to.JSON(found)
	}
	for _, l := range found.Lies {
		fmt.Fprintf(to.Out, "Valid proof: operator %s signed two different reports for round %d.\n",
			c.Network.Operator(l.Operator).Name, l.Heads[0].Round)
	}
	if len(found.Reports) == 0 {
		return nil
	}
	fmt.Fprintf(to.Out, "Valid: signed by a quorum of network %s.\n\n", c.Network.Name())
	return printValues(c.Network, found.Reports, to)
}

// signedIn returns the configuration of the epoch that the first claim names: that of the file, or a later one.
func (c *claims) signedIn(first *feeds.Config) *feeds.Config {
	var id oracle.Hash
	if len(c.Reports) > 0 {
		id = c.Reports[0].Network
	} else {
		id = c.Lies[0].Network
	}
	epoch := *first
	epoch.Rotations = nil
	for _, r := range rotation.Follow(first.Set(), first.Rotations) {
		if epoch = *epoch.Follow(r); epoch.Network.ID() == id {
			return &epoch
		}
	}
	return first
}

func (c *claims) verify(n *oracle.Network) error {
	for _, d := range c.Reports {
		if err := n.Verify(d); err != nil {
			return fmt.Errorf("the report of round %d: %w", d.Round, err)
		}
	}
	for _, l := range c.Lies {
		if err := n.VerifyConflict(l); err != nil {
			return fmt.Errorf("the proof against operator %d: %w", l.Operator, err)
		}
	}
	return nil
}

// read takes objects one after another, or in lists.
func (c *claims) read(text []byte) error {
	for d := json.NewDecoder(bytes.NewReader(text)); ; {
		var value json.RawMessage
		switch err := d.Decode(&value); {
		case errors.Is(err, io.EOF) && len(c.Reports)+len(c.Lies) == 0:
			return errors.New("it is empty")
		case errors.Is(err, io.EOF):
			return nil
		case err != nil:
			return err
		}
		var list []json.RawMessage
		if json.Unmarshal(value, &list) != nil {
			list = []json.RawMessage{value}
		}
		for _, object := range list {
			if err := c.add(object); err != nil {
				return err
			}
		}
	}
}

func (c *claims) add(object []byte) error {
	var kind struct {
		Format int
		Heads  any
	}
	switch err := json.Unmarshal(object, &kind); {
	case err != nil || kind.Format == 0:
		return fmt.Errorf("%.80s is not a report", client.Plain(string(object)))
	case kind.Format != oracle.Format:
		return fmt.Errorf("it has format %d, which needs a later release", kind.Format)
	case kind.Heads != nil:
		c.Lies = append(c.Lies, new(oracle.Conflict))
		return exactly(object, c.Lies[len(c.Lies)-1])
	}
	c.Reports = append(c.Reports, new(oracle.Document))
	return exactly(object, c.Reports[len(c.Reports)-1])
}

// exactly decodes an object, and fails if another program could read something else in it. Go takes "Value" for
// "value", and of two such keys the last; jq would print the one that was not verified.
func exactly(object []byte, into any) error {
	if err := json.Unmarshal(object, into); err != nil {
		return err
	}
	again, err := json.Marshal(into)
	if err == nil && !reflect.DeepEqual(tokens(object), tokens(again)) {
		return errors.New("it has fields that are unknown, missing, repeated or spelled differently")
	}
	return err
}

// tokens counts the keys, values and brackets of a valid JSON text.
func tokens(text []byte) map[json.Token]int {
	count, d := map[json.Token]int{}, json.NewDecoder(bytes.NewReader(text))
	for t, err := d.Token(); err == nil; t, err = d.Token() {
		count[t]++
	}
	return count
}
