package flagutil

import "github.com/alecthomas/kong"

// Bytes is an argument with any bytes. In a plain string, the parser would replace those that are not UTF-8.
type Bytes string

// Decode implements kong.MapperValue.
func (b *Bytes) Decode(c *kong.DecodeContext) error {
	token, err := c.Scan.PopValue("argument")
	*b = Bytes(token.String())
	return err
}
