package lab

import (
	"fmt"
	"path/filepath"
	"runtime"
	"strings"

	"althing/world"
)

// A Violation has the name of a property that does not hold, and a description. Apart from the names of invariants,
// there are:
//
//	Panic        a handler or a property panicked
//	Contract     a handler misused its Context, or kept or sent something that is not plain data
//	Determinism  a handler gave two different results for the same state and event
//	Storm        messages multiply without bound (Simulate only)
type Violation = world.Violation

// earlyTimer is the violation by which shrinking and replay reject a run. It is never reported.
const earlyTimer = "Early timer"

// builtIn are the names that an invariant must not have.
var builtIn = []string{"Panic", "Contract", "Determinism", "Storm", earlyTimer}

// A misuse is the value of a panic that ends a step as a violation of Contract.
type misuse string

func require(ok bool, format string, args ...any) {
	if !ok {
		panic(misuse(fmt.Sprintf(format, args...)))
	}
}

// recovered converts the value of a panic in the user's code. It must be called by the deferred function, while the
// stack still shows where the panic began.
func recovered(x any, who string) *Violation {
	if m, ok := x.(misuse); ok {
		return &Violation{Name: "Contract", Detail: fmt.Sprintf("%s: %s", who, m)}
	}
	return &Violation{Name: "Panic", Detail: fmt.Sprintf("%s: %v%s", who, x, panicSite())}
}

// panicSite returns the position of the innermost call outside the runtime that led to the current panic.
func panicSite() string {
	var callers [32]uintptr
	frames := runtime.CallersFrames(callers[:runtime.Callers(0, callers[:])])
	for panicking, more := false, true; more; {
		var f runtime.Frame
		f, more = frames.Next()
		inRuntime := strings.HasPrefix(f.Function, "runtime.") || strings.HasPrefix(f.Function, "internal/runtime/")
		if panicking && !inRuntime {
			return fmt.Sprintf(" (%s:%d)", filepath.Base(f.File), f.Line)
		}
		panicking = panicking || f.Function == "runtime.gopanic"
	}
	return ""
}
