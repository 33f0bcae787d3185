package feeds

import (
	"fmt"
	"math/big"
	"regexp"
	"strings"
)

// decimal bounds the digits and the exponent: 1e999999999 would take gigabytes.
var decimal = regexp.MustCompile(`^[-+]?(\d+\.?\d*|\.\d+)([eE][-+]?\d{1,3})?$`)

const maxDigits = 100

// number reads a decimal number exactly. It refuses separators of thousands, which must be declared: 1,234 has
// two meanings.
func number(text string, decimalComma bool) (*big.Rat, error) {
	plain := strings.TrimSpace(text)
	if decimalComma {
		if strings.Contains(plain, ".") {
			return nil, fmt.Errorf("%.40q has a point, and decimal_comma is set; if it separates thousands, "+
				"add thousands: point", text)
		}
		plain = strings.Replace(plain, ",", ".", 1)
	}
	if len(plain) <= maxDigits && decimal.MatchString(plain) {
		if r, ok := new(big.Rat).SetString(plain); ok {
			return r, nil
		}
	}
	if strings.Count(plain, ",") == 1 && !strings.Contains(plain, ".") {
		return nil, fmt.Errorf("%.40q is not a number; a comma before the decimals needs decimal_comma: true, and "+
			"one between thousands needs thousands: comma", text)
	}
	if _, err := ungrouped(plain, ",'’"+spaces); err == nil && strings.ContainsAny(plain, ",'’"+spaces) {
		return nil, fmt.Errorf("%.40q is not a number; declare its separator, as in thousands: comma", text)
	}
	return nil, fmt.Errorf("%.40q is not a number such as 1234.5", text)
}

// round returns r·10^decimals, rounded to the nearest integer, and away from zero between two.
func round(r *big.Rat, decimals uint8) (int64, error) {
	factor := uint64(2)
	for range decimals {
		factor *= 10
	}
	var n big.Int
	n.Mul(n.SetUint64(factor), r.Num()).Quo(&n, r.Denom()) // in halves
	n.Add(&n, big.NewInt(int64(r.Sign()))).Quo(&n, big.NewInt(2))
	if !n.IsInt64() {
		return 0, fmt.Errorf("%s is too large for %d decimals: a value has at most 63 bits", approximately(r),
			decimals)
	}
	return n.Int64(), nil
}

// scaled reads a number, and rounds it.
func scaled(text string, decimals uint8) (int64, error) {
	r, err := number(text, false)
	if err != nil {
		return 0, err
	}
	return round(r, decimals)
}
