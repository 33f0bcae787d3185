package lab

import "context"

// T is the part of testing.TB that Check needs.
type T interface {
	Helper()
	Context() context.Context
	Logf(format string, args ...any)
	Errorf(format string, args ...any)
}

// Check runs Simulate and then Explore with their default options, and fails the test with the report of the first
// whose verdict is not Passed.
func Check(t T, s System) {
	t.Helper()
	passed := func(r Result, err error) bool {
		t.Helper()
		switch {
		case err != nil:
			t.Errorf("lab: %v", err)
		case r.Verdict != Passed:
			t.Errorf("%v", r)
		default:
			t.Logf("%v", r)
			return true
		}
		return false
	}
	if passed(Simulate(t.Context(), s, SimOptions{})) {
		passed(Explore(t.Context(), s, ExploreOptions{}))
	}
}
