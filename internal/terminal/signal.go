package terminal

import (
	"context"
	"os"
	"os/signal"
	"syscall"
	"time"
)

// oneStop is the time in which several signals mean one: timeout(1), shells and terminals send one to the
// process and another to its group.
const oneStop = time.Second

// Interrupted returns a context that ends with the first signal to stop. A later one ends the program.
func Interrupted() (context.Context, context.CancelFunc) { return InterruptedWith(ExitBad) }

// InterruptedWith is Interrupted for a command in which ExitBad is a verdict. The later signal ends it with code.
func InterruptedWith(code int) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancel(context.Background())
	signals := make(chan os.Signal, 2)
	signal.Notify(signals, syscall.SIGINT, syscall.SIGTERM)
	go func() {
		<-signals
		for first := time.Now(); ; <-signals {
			if time.Since(first) > oneStop {
				os.Exit(code)
			}
			cancel()
		}
	}()
	return ctx, cancel
}
