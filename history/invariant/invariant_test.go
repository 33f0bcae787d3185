package invariant_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"althing/history"
	"althing/history/format"
	"althing/history/invariant"
	"althing/history/judge"
)

// check reads one operation per line: CALL RETURN TYPE F ARGUMENT [RESULT], with times in milliseconds and values in
// JSON without spaces. Each has a client of its own.
func check(model, guarantee, ops string) (judge.Verdict, error) {
	var text strings.Builder
	for process, line := range strings.Split(strings.TrimSpace(ops), "\n") {
		f := strings.Fields(line)
		for i, typ := range []string{"invoke", f[2]} {
			fmt.Fprintf(&text, `{"process":%d,"time":%s000000,"type":%q,"f":%q,"value":%s}`+"\n", process, f[i], typ,
				f[3],
				f[min(4+i, len(f)-1)])
		}
	}
	j := judge.New(model)
	if err := format.Read(strings.NewReader(text.String()), format.JSON, j.Add); err != nil {
		return judge.Verdict{}, err
	}
	return j.Judge(guarantee, time.Minute), nil
}

func TestVerdicts(t *testing.T) {
	const (
		ok, illegal, unknown = history.OK, history.Illegal, history.Unknown

		bank     = `1 2 ok init {"a":5,"b":5}` + "\n"
		transfer = ` transfer {"from":"a","to":"b","amount":2}` + "\n"
	)
	for _, c := range []struct {
		check, ops string
		want       history.Verdict
		reason     string
	}{
		{"set durable", "1 2 ok add 1\n1 2 info add 2\n1 2 info add 3\n1 2 fail add 4\n3 4 ok read null [3,1]", ok, ""},
		{"set durable", "1 2 ok add 1\n1 2 ok add 2\n3 4 ok read null [1,2]\n5 6 ok read null [2]", illegal, "1 of 2 "},
		{"set durable", "1 2 ok add 1\n3 4 ok read null []\n5 6 ok read null [1]", ok, ""},
		{"set durable", "1 2 fail add 1\n3 4 ok read null [1]", illegal, "failed or were never invoked"},
		{"set durable", "1 3 ok add 1\n2 4 ok read null []", unknown, "no successful read"},
		{"set durable", "1 2 ok add 1\n3 4 info read null", unknown, "no successful read"},
		{"set durable", "1 2 ok add 1\n3 4 ok remove 1\n5 6 ok read null []", unknown, "removed"},
		{"list-append durable", `1 2 ok txn [["append",1,7]]` + "\n" + `3 4 ok txn [["r",1,null]] [["r",1,[7]]]`, ok,
			""},
		{"list-append durable", `1 2 ok txn [["append",1,7]]` + "\n" + `3 4 ok txn [["r",1,null]] [["r",1,[]]]`,
			illegal,
			"were lost"},
		{"list-append durable", `1 2 ok txn [["r",1,null],["append",1,7]] [["r",1,[]],["append",1,7]]`, unknown, ""},

		{"counter bounded", "1 2 ok add 2\n1 2 info add 3\n3 4 ok read null 5\n3 4 ok read null 2", ok, ""},
		{"counter bounded", "1 2 ok add 2\n3 4 ok read null 1\n5 6 ok read null 2", illegal, "1 of 2 reads"},
		{"counter bounded", "1 2 ok read null 2\n3 4 ok add 2", illegal, "was 0 during"},
		{"counter bounded", "1 2 fail add 2\n3 4 ok read null 2", illegal, ""},
		{"counter bounded", "1 2 ok add 5\n3 6 ok add -2\n4 5 ok read null 3\n4 5 ok read null 5", ok, ""},
		{"counter bounded", "1 2 ok add 5", unknown, "no read"},
		{"counter durable", "1 2 ok add 2\n3 4 ok read null 0\n5 6 ok read null 2", ok, ""},
		{"counter durable", "1 2 ok add 2\n3 4 ok read null null", illegal, "ends at 0, and must be 2"},

		{"bank conservation", bank + "3 4 ok" + transfer + `5 6 ok read null {"a":3,"b":7}`, ok, ""},
		{"bank conservation", bank + `5 6 ok read null {"a":3,"b":5}`, illegal, "the total is 8, and was 10"},
		{"bank conservation", bank + `5 6 ok read null {"a":-1,"b":11}`, ok, ""},
		{"bank conservation", bank + `3 4 ok read null {}` + "\n" + `5 6 ok read null {"a":5,"b":5}`, ok, ""},
		{"bank conservation", `1 2 ok read null {"a":1}` + "\n" + `3 4 ok read null {"a":2}`, illegal, "wrong total"},
		{"bank conservation", bank, unknown, "no read"},
		{"bank no-overdraft", bank + `5 6 ok read null {"a":-1,"b":11}`, illegal, "negative"},
		{"bank durable", bank + "3 4 ok" + transfer + `5 6 ok read null {"a":5,"b":5}`, illegal, "account a ends at 5"},
		{"bank durable", bank + "3 4 info" + transfer + `5 6 ok read null {"a":5,"b":5}`, ok, ""},
		{"bank durable", `5 6 ok read null {"a":5}`, unknown, "no init"},

		{"fenced-lock fencing", "1 2 ok acquire 100 1\n3 6 ok release 1\n4 5 ok acquire 100 2", ok, ""},
		{"fenced-lock fencing", "1 2 ok acquire 100 1\n3 4 info release 1\n5 6 ok acquire 100 2", ok, ""},
		{"fenced-lock fencing", "1 50 ok acquire 100 1\n60 101 ok acquire 100 2", ok, ""},
		{"fenced-lock fencing", "1 50 ok acquire 100 1\n60 100 ok acquire 100 2", illegal, "another client held"},
		{"fenced-lock fencing", "1 2 ok acquire null 1\n900 901 ok acquire null 2", illegal, "another client held"},
		{"fenced-lock fencing", "1 2 ok acquire 1 5\n10 11 ok acquire 1 5", illegal, "granted twice"},
		{"fenced-lock fencing", "1 2 ok acquire 1 5\n10 11 ok acquire 1 4", illegal, "token 4 was granted after 5"},
		{"fenced-lock fencing", "1 20 ok acquire 1 4\n10 11 ok acquire 1 5", ok, ""},
	} {
		model, guarantee, _ := strings.Cut(c.check, " ")
		v, err := check(model, guarantee, c.ops)
		if err != nil || v.Verdict != c.want || !strings.Contains(strings.Join(v.Reasons, "\n"), c.reason) {
			t.Errorf("%s:\n%s\ngot %v, %q, %v; want %v, %q", c.check, c.ops, v.Verdict, v.Reasons, err, c.want,
				c.reason)
		}
	}
}

func TestLeasesNeedTimes(t *testing.T) {
	grant := func(token int64) invariant.Op {
		at := time.Duration(2 * token)
		return invariant.Op{F: "acquire", Outcome: history.Done, Amount: 100, Number: token, Call: at, Return: at + 1}
	}
	if r := invariant.Locks([]invariant.Op{grant(1), grant(2)}, false); r.Verdict != history.Unknown {
		t.Errorf("got %+v", r)
	}
}

func TestInvalidEvents(t *testing.T) {
	for ops, model := range map[string]string{`1 2 ok add "x"`: "counter", `1 2 ok add 1 2`: "counter",
		`1 2 ok read null [1]`: "counter", `1 2 ok write 1`: "counter", `1 2 ok add 99999999999999`: "counter",
		`2 1 ok add 1`: "counter", `1 2 ok read null [1,2]`: "bank", `1 2 ok transfer {"from":1}`: "bank",
		`1 2 ok acquire 5 null`: "fenced-lock"} {
		if _, err := check(model, judge.Default(model), ops); err == nil || !strings.HasPrefix(err.Error(), "line ") {
			t.Errorf("%s, %s: got %v", model, ops, err)
		}
	}
}

// TestCounterBounds compares the bounds with the sums of all subsets of the updates that a read may see.
func TestCounterBounds(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 1))
	interval := func(o invariant.Op) invariant.Op {
		o.Call = time.Duration(r.IntN(8))
		o.Return = o.Call + time.Duration(r.IntN(4))
		return o
	}
	for range 2000 {
		read := interval(invariant.Op{F: "read", Outcome: history.Done, Number: r.Int64N(13) - 6})
		ops, sums := []invariant.Op{read}, []int64{0}
		for range 5 {
			add := interval(invariant.Op{F: "add", Amount: r.Int64N(7) - 3,
				Outcome: []history.Type{history.Done, history.Info}[r.IntN(2)]})
			ops = append(ops, add)
			with := slices.Clone(sums)
			for i := range with {
				with[i] += add.Amount
			}
			if add.Outcome == history.Done && add.Return < read.Call {
				sums = with
			} else if add.Call <= read.Return {
				sums = append(sums, with...)
			}
		}
		want := slices.Min(sums) <= read.Number && read.Number <= slices.Max(sums)
		if got := invariant.Counters(ops, invariant.Bounded); (got.Verdict == history.OK) != want {
			t.Fatalf("%+v: got %+v, and the sums are %v", ops, got, sums)
		}
	}
}
