package calc

import (
	"errors"
	"fmt"
	"io"
	"math"
	"strconv"
	"strings"

	"althing/internal/terminal"
	"althing/internal/units"
	"althing/oracle/attack"
)

// This file has what the calculators of attacks on oracles share.

// money is an amount in the user's currency.
type money float64

// UnmarshalText reads 2500, 2.5k, 10M or 1B.
func (m *money) UnmarshalText(text []byte) error {
	number, unit, err := units.Split(string(text))
	each, known := map[string]float64{"": 1, "k": 1e3, "thousand": 1e3, "m": 1e6, "million": 1e6, "b": 1e9, "bn": 1e9,
		"billion": 1e9}[strings.ToLower(unit)]
	// In a list, 100,000 arrives as 100 and 000.
	thousands := len(text) > 1 && text[0] == '0' && text[1] >= '0' && text[1] <= '9'
	if err != nil || !known || thousands {
		return fmt.Errorf("%q: expected an amount such as 2500, 2.5k or 10M, without a currency or commas in it", text)
	}
	if *m = money(number * each); *m != 0 && (*m < 1/attack.MaxAmount || *m > attack.MaxAmount) {
		return fmt.Errorf("%q: expected 0, or an amount from %g to %g", text, 1/attack.MaxAmount, attack.MaxAmount)
	}
	return nil
}

// MarshalJSON leaves out the noise of floating point.
func (m money) MarshalJSON() ([]byte, error) {
	return strconv.AppendFloat(nil, float64(m), 'g', 12, 64), nil
}

func (m money) String() string {
	for i, unit := range []string{"", "k", "M", "B"} {
		if x := float64(m) / math.Pow10(3*i); x < 999.95 {
			return fmt.Sprintf("%.4g%s", x, unit)
		}
	}
	return fmt.Sprintf("%.4g", float64(m))
}

// percent is a share: 1 is 100%.
type percent float64

// UnmarshalText demands the sign %, because people write a fee of 0.3% both as 0.3 and as 0.003.
func (p *percent) UnmarshalText(text []byte) error {
	number, unit, err := units.Split(string(text))
	if err != nil || unit != "%" && (number != 0 || unit != "") {
		return fmt.Errorf("%q: expected a percentage with its sign, such as 0.3%% or 5%%", text)
	}
	*p = percent(rounded(number / 100))
	return nil
}

func (p percent) String() string { return fmt.Sprintf("%.6g%%", 100*float64(p)) }

// within returns an error unless a flag's value is within bounds.
func (p percent) within(flag string, low, high percent) error {
	if p < low || p > high {
		return terminal.Wrong(flag, p, "expected from %v to %v", low, high)
	}
	return nil
}

// A verdict compares the cost of an attack with its profit.
type verdict struct {
	Cost   money    `json:"cost"`
	Profit *money   `json:"profit"` // null: not given
	Pays   *bool    `json:"attack_pays"`
	Advice []string `json:"advice"`
}

func judge(cost money, profit *money) verdict {
	v := verdict{Cost: cost, Profit: profit}
	if profit != nil {
		v.Pays = new(*profit > cost)
	}
	return v
}

func (v *verdict) advise(format string, args ...any) {
	v.Advice = append(v.Advice, fmt.Sprintf(format, args...))
}

func (v verdict) pays() bool { return v.Pays != nil && *v.Pays }

// outcome returns the error with which the command ends.
func (v verdict) outcome() error {
	if v.pays() {
		return errors.New("the attack pays")
	}
	return nil
}

func (v verdict) text(w io.Writer) {
	switch {
	case v.Profit == nil:
		line(w, "verdict", "the attack pays if it gains more than %v", v.Cost)
	case v.pays():
		line(w, "verdict", "the attack PAYS: it costs %v and gains %v", v.Cost, *v.Profit)
	default:
		line(w, "verdict", "this attack does not pay: it costs %v and gains %v", v.Cost, *v.Profit)
	}
	name := "advice"
	for _, a := range v.Advice {
		line(w, name, "%s", a)
		name = ""
	}
}

const aboutProfit = "\n\nAll amounts are in one currency. With --profit, it exits with 1 if the attack pays."
