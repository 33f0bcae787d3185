package telemetry

import (
	"math"
	"os"
	"syscall"

	"github.com/prometheus/client_golang/prometheus"
)

// openFiles is where Linux lists what a process has open.
const openFiles = "/proc/self/fd"

// files registers the number of open file descriptors and its limit.
func (i instruments) files() {
	if _, err := os.ReadDir(openFiles); err != nil {
		return // another system
	}
	serve := func(name, help string, f func() float64) {
		i.MustRegister(prometheus.NewGaugeFunc(prometheus.GaugeOpts{Name: name, Help: help}, f))
	}
	serve("os_fd_used", "Open file descriptors.", func() float64 {
		open, err := os.ReadDir(openFiles)
		if err != nil {
			return math.NaN()
		}
		return float64(len(open) - 1) // one is the list itself
	})
	serve("os_fd_limit", "Limit on open file descriptors.", func() float64 {
		var most syscall.Rlimit
		if err := syscall.Getrlimit(syscall.RLIMIT_NOFILE, &most); err != nil {
			return math.NaN()
		}
		return float64(most.Cur)
	})
}
