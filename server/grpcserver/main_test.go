package grpcserver_test

import (
	"fmt"
	"os"
	"reflect"
	"runtime"
	"strings"
	"testing"
	"time"

	"althing/server/grpcserver"
)

// TestMain looks, when all is over, for goroutines that are not.
func TestMain(m *testing.M) {
	code := m.Run()
	if left := leaked(); code == 0 && left != "" {
		fmt.Println("goroutines are left:\n" + left)
		code = 1
	}
	os.Exit(code)
}

// leaked returns a goroutine of the server that goes on, if there is one.
func leaked() string {
	here := reflect.TypeFor[grpcserver.Server]().PkgPath()
	b := make([]byte, 4<<20)
	for deadline := time.Now().Add(patience); ; {
		left := ""
		for _, g := range strings.Split(string(b[:runtime.Stack(b, true)]), "\n\n") {
			if strings.Contains(g, here+".(") {
				left = g
			}
		}
		if left == "" || time.Now().After(deadline) {
			return left
		}
		time.Sleep(5 * time.Millisecond)
	}
}
