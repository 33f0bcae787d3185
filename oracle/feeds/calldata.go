package feeds

import (
	"encoding/hex"
	"errors"
	"fmt"
	"math/big"
	"regexp"
	"strconv"
	"strings"

	"althing/oracle/evm"
)

const selectorBytes = 4

var (
	functionSignature = regexp.MustCompile(`^([A-Za-z_$][\w$]*)\(([\w\s,]*)\)$`)
	sizedType         = regexp.MustCompile(`^(uint|int|bytes)([1-9]\d{0,2})$`)
	errType           = errors.New("data in place of function and args, which take only address, bool, uintN, intN " +
		"and bytesN")
)

// callData returns the data of a call, as given or in the encoding of Solidity's ABI.
func (p *parser) callData(c *callEntry) []byte {
	if c.Data.given() {
		data, ok := hexBytes(c.Data.text)
		p.expect(ok && len(data) >= selectorBytes, c.Data, "data", "0x and at least 4 bytes in hexadecimal")
		return data
	}
	m := functionSignature.FindStringSubmatch(c.Function.text)
	if p.expect(m != nil, c.Function, "function", `a signature in quotes, such as "balanceOf(address)"`); m == nil {
		return nil
	}
	var types []string
	for parameter := range strings.SplitSeq(m[2], ",") {
		if words := strings.Fields(parameter); len(words) > 0 { // a type, and perhaps a name
			if words[0] == "uint" || words[0] == "int" {
				words[0] += "256"
			}
			types = append(types, words[0])
		}
	}
	if len(types) != len(c.Args) {
		p.fail(c.Function, "%s takes %d arguments, and args has %d", m[1], len(types), len(c.Args))
		return nil
	}
	data := evm.Selector(m[1] + "(" + strings.Join(types, ",") + ")")
	for i, w := range c.Args {
		encoded, err := argument(types[i], w.text)
		p.expect(err == nil, w, "args", "%v", err)
		data = append(data, encoded...)
	}
	return data
}

// argument returns the word for a value of a static type. Its error says what is expected.
func argument(kind, text string) ([]byte, error) {
	encoded := make([]byte, wordBytes)
	switch kind {
	case "address":
		var a evm.Address
		if err := a.UnmarshalText([]byte(text)); err != nil {
			return nil, fmt.Errorf("an address (%w)", err)
		}
		copy(encoded[wordBytes-len(a):], a[:])
		return encoded, nil
	case "bool":
		if text == "true" {
			encoded[wordBytes-1] = 1
		} else if text != "false" {
			return nil, errors.New("true or false")
		}
		return encoded, nil
	}
	m := sizedType.FindStringSubmatch(kind)
	if m == nil {
		return nil, errType
	}
	switch size, _ := strconv.Atoi(m[2]); {
	case m[1] == "bytes" && size <= wordBytes:
		b, ok := hexBytes(text)
		if !ok || len(b) != size {
			return nil, fmt.Errorf("0x and %d hexadecimal digits", 2*size)
		}
		copy(encoded, b)
		return encoded, nil
	case m[1] != "bytes" && size%8 == 0 && size <= 8*wordBytes:
		return integerArgument(text, size, m[1] == "int")
	}
	return nil, errType
}

func integerArgument(text string, bits int, signed bool) ([]byte, error) {
	base := 10
	digits, hexadecimal := strings.CutPrefix(text, "0x")
	if hexadecimal {
		base = 16
	}
	n, ok := new(big.Int).SetString(digits, base)
	if signed {
		bits--
	}
	switch {
	case !ok:
	case n.Sign() >= 0 && n.BitLen() <= bits:
		return n.FillBytes(make([]byte, wordBytes)), nil
	case n.Sign() < 0 && signed && new(big.Int).Not(n).BitLen() <= bits:
		return n.Add(n, new(big.Int).Lsh(big.NewInt(1), 8*wordBytes)).FillBytes(make([]byte, wordBytes)), nil
	}
	return nil, errors.New("a whole number in the range of its type")
}

func hexBytes(text string) ([]byte, bool) {
	digits, prefixed := strings.CutPrefix(text, "0x")
	b, err := hex.DecodeString(digits)
	return b, prefixed && err == nil
}
