package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"sync"

	"althing"
)

// markTable has one row, with the mark of the last checkpoint. Clients cannot use it.
const markTable = "althing_mark"

// A machine is a SQLite database as a state machine. All commands run in one transaction, which Checkpoint commits
// together with the mark. After a crash SQLite rolls back to that checkpoint, and the replica replays its log.
//
// It is no althing.Freezer: no second connection can see the open transaction, and only Checkpoint may commit it.
type machine struct {
	path string
	log  *slog.Logger

	// queries serializes the calls of Query, which share the connection. The replica keeps all other calls apart.
	queries sync.Mutex
	db      *database // nil while closed
	// failure is the first local error. SQLite may have rolled back the transaction because of it, even during a read,
	// so the machine must not be used any more.
	failure error
}

var (
	_ althing.StateMachine = (*machine)(nil)
	_ althing.Persistent   = (*machine)(nil)
	_ althing.Digester     = (*machine)(nil)
)

// newMachine returns a machine with its files in dir. Recover opens them, once the replica has locked its directory.
func newMachine(dir string, log *slog.Logger) *machine {
	return &machine{path: filepath.Join(dir, "db.sqlite"), log: log}
}

// Recover implements althing.Persistent.
func (m *machine) Recover() (mark []byte, err error) {
	if err := m.reopen(); err != nil {
		return nil, err
	}
	err = m.db.conn.QueryRowContext(context.Background(), "SELECT mark FROM "+markTable).Scan(&mark)
	return mark, err
}

// reopen discards the open transaction, if any, and begins one.
func (m *machine) reopen() (err error) {
	if err := errors.Join(m.Close(), os.MkdirAll(filepath.Dir(m.path), 0o700)); err != nil {
		return err
	}
	if m.db, err = openDatabase(m.path); err != nil {
		return err
	}
	return m.db.exec(`
		CREATE TABLE IF NOT EXISTS ` + markTable + ` (id INTEGER PRIMARY KEY, mark BLOB);
		INSERT OR IGNORE INTO ` + markTable + ` VALUES (1, NULL);
		BEGIN IMMEDIATE`)
}

// Checkpoint implements althing.Persistent.
func (m *machine) Checkpoint(mark []byte) error {
	defer m.trace("checkpoint")()
	return m.guard(func() error {
		return m.db.exec("UPDATE "+markTable+" SET mark = ?; COMMIT; BEGIN IMMEDIATE", mark)
	})
}

// Apply implements althing.StateMachine. A local error must not become a result, because the other members apply the
// command. The panic stops the replica.
func (m *machine) Apply(cmd []byte) []byte {
	var o outcome
	err := m.guard(func() (err error) {
		o.Results, err = m.execute(cmd)
		return err
	})
	if isRejection(err) {
		o.Error = err.Error()
	} else if err != nil {
		panic(err)
	}
	result, err := json.Marshal(o)
	if err != nil {
		panic(err)
	}
	return result
}

// execute runs all statements of a command, or none.
func (m *machine) execute(cmd []byte) ([]table, error) {
	var statements []statement
	if err := decode(cmd, &statements); err != nil {
		return nil, err
	}
	if err := m.db.exec("SAVEPOINT command"); err != nil {
		return nil, err
	}
	tables, err := m.db.run(context.Background(), executing, statements)
	end := "RELEASE command"
	if isRejection(err) {
		end = "ROLLBACK TO command; RELEASE command"
	} else if err != nil {
		return nil, err
	}
	if err := m.db.exec(end); err != nil {
		return nil, err
	}
	return tables, err
}

// Query runs a statement that only reads. Call it within althing.Replica.Read.
func (m *machine) Query(ctx context.Context, s statement) (table, error) {
	m.queries.Lock()
	defer m.queries.Unlock()
	var tables []table
	err := m.guard(func() (err error) {
		tables, err = m.db.run(ctx, querying, []statement{s})
		return err
	})
	if err != nil {
		return table{}, err
	}
	return tables[0], nil
}

// Close discards the changes since the last checkpoint. Close the replica first.
func (m *machine) Close() error {
	db := m.db
	if m.db = nil; db == nil {
		return nil
	}
	return db.close()
}

// guard runs f unless the machine has failed, and records a failure of f.
func (m *machine) guard(f func() error) error {
	if m.failure != nil {
		return m.failure
	}
	err := f()
	if err == nil || isRejection(err) || interrupted(err) {
		return err
	}
	m.failure = fmt.Errorf("database %s has failed: %w", m.path, err)
	return m.failure
}

// trace logs the start of an operation, and returns a function that logs its end.
func (m *machine) trace(operation string) func() {
	m.log.Debug("begin " + operation)
	return func() { m.log.Debug("end " + operation) }
}
