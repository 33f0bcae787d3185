package main

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"encoding/json"
	"errors"
	"fmt"
	"strings"

	"modernc.org/sqlite"
	sqlite3 "modernc.org/sqlite/lib"
)

const (
	driverName = "replicated-sqlite"
	// maxValueBytes bounds a string, a blob or a row, so that one expression cannot exhaust every member's memory.
	maxValueBytes = 16 << 20
	// maxResultBytes bounds the rows of a request. The result of a command stays in memory as long as its key.
	maxResultBytes = 1 << 20
)

func init() {
	d := new(sqlite.Driver)
	for _, name := range impureFunctions {
		d.MustRegisterScalarFunction(name, -1, func(*sqlite.FunctionContext, []driver.Value) (driver.Value, error) {
			return nil, impureFunctionError(name)
		})
	}
	sql.Register(driverName, d)
}

// A database is a single connection to a SQLite file. It is not safe for concurrent use.
type database struct {
	pool *sql.DB
	conn *sql.Conn
	mode mode
}

func openDatabase(path string) (*database, error) {
	if strings.Contains(path, "?") {
		return nil, fmt.Errorf("open %s: the driver does not accept a path with a question mark", path)
	}
	pool, err := sql.Open(driverName, path)
	if err != nil {
		return nil, fmt.Errorf("open %s: %w", path, err)
	}
	db := &database{pool: pool}
	if db.conn, err = pool.Conn(context.Background()); err != nil {
		return nil, errors.Join(fmt.Errorf("open %s: %w", path, err), pool.Close())
	}
	if err := db.configure(); err != nil {
		return nil, errors.Join(fmt.Errorf("configure %s: %w", path, err), db.close())
	}
	return db, nil
}

func (db *database) configure() error {
	// EXTRA also syncs the removal of the journal. Without it, a power failure could undo a checkpoint after the
	// replica has dropped the log entries before it.
	if err := db.exec("PRAGMA synchronous = EXTRA"); err != nil {
		return err
	}
	return db.conn.Raw(func(conn any) error {
		return conn.(sqlite.AuthorizerRegisterer).RegisterAuthorizer(
			func(action sqlite.AuthorizerActionCode, arg1, arg2, database, _ string) sqlite.AuthorizerReturnCode {
				return db.mode.authorize(action, arg1, arg2, database)
			})
	})
}

// close rolls back the open transaction.
func (db *database) close() error { return errors.Join(db.conn.Close(), db.pool.Close()) }

func (db *database) exec(query string, args ...any) error {
	_, err := db.conn.ExecContext(context.Background(), query, args...)
	return err
}

// each calls f with each row of a query, and returns the names of the columns.
func (db *database) each(ctx context.Context, f func(row []any) error, query string, args ...any) ([]string, error) {
	rows, err := db.conn.QueryContext(ctx, query, args...)
	if err != nil {
		return nil, err
	}
	defer rows.Close()
	columns, err := rows.Columns()
	if err != nil {
		return nil, err
	}
	row, targets := make([]any, len(columns)), make([]any, len(columns))
	for i := range row {
		targets[i] = &row[i]
	}
	for rows.Next() {
		if err := rows.Scan(targets...); err != nil {
			return nil, err
		}
		if err := f(row); err != nil {
			return nil, err
		}
	}
	return columns, rows.Err()
}

// run runs the statements of a client under the restrictions of a mode.
func (db *database) run(ctx context.Context, m mode, statements []statement) ([]table, error) {
	// The limit is only for clients. A mark includes the table of idempotency keys, and may be larger.
	previous, err := sqlite.Limit(db.conn, sqlite3.SQLITE_LIMIT_LENGTH, maxValueBytes)
	if err != nil {
		return nil, err
	}
	db.mode = m
	defer func() {
		db.mode = internal
		_, _ = sqlite.Limit(db.conn, sqlite3.SQLITE_LIMIT_LENGTH, previous) // Only a closed connection refuses.
	}()
	tables, room := make([]table, len(statements)), maxResultBytes
	for i, s := range statements {
		if err := db.runOne(ctx, s, &tables[i], &room); err != nil {
			return nil, fmt.Errorf("statement %d: %w", i+1, classify(err))
		}
	}
	return tables, nil
}

func (db *database) runOne(ctx context.Context, s statement, result *table, room *int) error {
	if err := checkText(s.SQL); err != nil {
		return err
	}
	args, err := s.values()
	if err != nil {
		return err
	}
	result.Columns, err = db.each(ctx, func(row []any) error {
		encoded, err := json.Marshal(row)
		if err != nil {
			return rejectf("encode a row: %v", err)
		}
		if *room -= len(encoded); *room < 0 {
			return rejectf("the rows exceed %d bytes: select fewer", maxResultBytes)
		}
		result.Rows = append(result.Rows, encoded)
		return nil
	}, s.SQL, args...)
	return err
}

// classify turns the errors that a statement causes at every member into rejections. Any other error, such as an I/O
// error, a full disk, corruption or a lack of memory, is this member's own.
func classify(err error) error {
	switch primaryCode(err) {
	case sqlite3.SQLITE_ERROR, sqlite3.SQLITE_CONSTRAINT, sqlite3.SQLITE_MISMATCH, sqlite3.SQLITE_RANGE,
		sqlite3.SQLITE_TOOBIG, sqlite3.SQLITE_AUTH:
		return rejection(err.Error())
	}
	if strings.HasPrefix(err.Error(), "missing ") { // The driver has no error type for a parameter without a value.
		return rejection(err.Error())
	}
	return err
}

// interrupted reports whether a context has ended a statement.
func interrupted(err error) bool {
	return errors.Is(err, context.Canceled) || errors.Is(err, context.DeadlineExceeded) ||
		primaryCode(err) == sqlite3.SQLITE_INTERRUPT
}

// primaryCode returns the result code of a SQLite error without its extension, or 0 for any other error.
func primaryCode(err error) int {
	if e, ok := errors.AsType[*sqlite.Error](err); ok {
		return e.Code() & 0xff
	}
	return 0
}
