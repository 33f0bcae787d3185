package backup

import "io"

// A Progress is told often how many bytes of a task are done. total is an estimate, and never less than done.
type Progress func(task string, done, total int64)

// A meter reports the bytes that are read from a file as the progress of the current task.
type meter struct {
	from        io.ReaderAt
	report      Progress // may be nil
	task        string   // empty: none has begun
	done, total int64
}

func (m *meter) begin(task string, total int64) { m.task, m.done, m.total = task, 0, total }

// ReadAt implements io.ReaderAt.
func (m *meter) ReadAt(b []byte, at int64) (int, error) {
	n, err := m.from.ReadAt(b, at)
	if m.done += int64(n); m.report != nil && m.task != "" {
		m.report(m.task, min(m.done, m.total), m.total)
	}
	return n, err
}
