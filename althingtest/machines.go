package althingtest

import (
	"io"
	"os"
)

// openMachine returns a machine from whichever of the two functions is set.
func openMachine[M any](create func() M, open func(string) (M, error), dir string) (m M, err error) {
	if open == nil {
		return create(), nil
	}
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return m, err
	}
	return open(dir)
}

func closeMachine(m any) error {
	if c, ok := m.(io.Closer); ok {
		return c.Close()
	}
	return nil
}
