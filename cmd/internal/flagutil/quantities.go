package flagutil

import (
	"errors"
	"fmt"
	"math"
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/alecthomas/kong"

	"althing/internal/units"
)

// The flags that take a unit, by name. For shares 1% is 0.01, for rates 5k is 5000 per second, and for sizes 2GB is
// 2000000000 bytes.
var (
	shares = []string{"attacker", "chance", "down", "drift", "eclipsed", "gamma", "loss", "reads", "region-down",
		"risk"}
	rates = []string{"applied", "capacity", "split-rate", "writes"}
	sizes = []string{"backup-buffer-bytes",
		"history-size", "key-size", "max-request-bytes", "memory-limit", "quota-backend-bytes",
		"split-bytes", "value-size"}
)

// Quantities is a parser option that accepts values as people write them: 30 ms, 1%, 5k, JSON, "VA, OR".
func Quantities() kong.Option {
	fallback := kong.NewRegistry().RegisterDefaults()
	return kong.OptionFunc(func(k *kong.Kong) error {
		return errors.Join(
			kong.TypeMapper(reflect.TypeFor[time.Duration](), kong.MapperFunc(duration)).Apply(k),
			kong.KindMapper(reflect.Int, size(trimmed(fallback.ForType(reflect.TypeFor[int]())))).Apply(k),
			kong.KindMapper(reflect.Int64, size(trimmed(fallback.ForType(reflect.TypeFor[int64]())))).Apply(k),
			kong.KindMapper(reflect.Float64, quantity(trimmed(fallback.ForType(reflect.TypeFor[float64]())))).Apply(k),
			kong.KindMapper(reflect.String, kong.MapperFunc(oneOf)).Apply(k),
		)
	})
}

func duration(c *kong.DecodeContext, target reflect.Value) error {
	var text string
	if err := c.Scan.PopValueInto("duration", &text); err != nil {
		return err
	}
	d, err := units.Duration(text, 0)
	if err != nil {
		return fmt.Errorf("expected a duration: %w", err)
	}
	target.SetInt(int64(d))
	return nil
}

// trimmed reads a number with spaces around it, as in a list after a comma.
func trimmed(fallback kong.Mapper) kong.MapperFunc {
	return func(c *kong.DecodeContext, target reflect.Value) error {
		if t := c.Scan.Peek(); t.IsValue() {
			if text, ok := t.Value.(string); ok {
				c.Scan.Pop()
				c.Scan.PushTyped(strings.TrimSpace(text), t.Type)
			}
		}
		return fallback.Decode(c, target)
	}
}

// size reads a whole number, and a size with its unit.
func size(fallback kong.Mapper) kong.MapperFunc {
	return func(c *kong.DecodeContext, target reflect.Value) error {
		text, ok := c.Scan.Peek().Value.(string)
		if !ok || c.Value == nil || !slices.Contains(sizes, c.Value.Name) || strings.Trim(text, " +-0123456789") == "" {
			return fallback.Decode(c, target)
		}
		c.Scan.Pop()
		bytes, err := units.Bytes(text)
		if err == nil && (bytes != math.Trunc(bytes) || math.Abs(bytes) > 1<<53) {
			err = fmt.Errorf("%q is not a whole number of bytes", text)
		}
		target.SetInt(int64(bytes))
		return err
	}
}

// quantity reads a number, and a share or a rate with its unit.
func quantity(fallback kong.Mapper) kong.MapperFunc {
	return func(c *kong.DecodeContext, target reflect.Value) error {
		text, ok := c.Scan.Peek().Value.(string)
		read := units.Share
		switch {
		case !ok || c.Value == nil || strings.Trim(text, " +-.0123456789eE") == "":
			return fallback.Decode(c, target)
		case slices.Contains(rates, c.Value.Name):
			read = units.Rate
		case !slices.Contains(shares, c.Value.Name):
			return fallback.Decode(c, target)
		}
		c.Scan.Pop()
		x, err := read(text)
		target.SetFloat(x)
		return err
	}
}

// oneOf reads a string. The value of an enum is matched without regard to case.
func oneOf(c *kong.DecodeContext, target reflect.Value) error {
	var text string
	if err := c.Scan.PopValueInto("string", &text); err != nil {
		return err
	}
	if c.Value != nil && c.Value.Enum != "" {
		for known := range c.Value.EnumMap() {
			if strings.EqualFold(known, strings.TrimSpace(text)) {
				text = known
			}
		}
	}
	target.SetString(text)
	return nil
}
