package main

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
)

// A statement is SQL with the values of its parameters. A command is a JSON array of statements.
type statement struct {
	SQL  string `json:"sql"`
	Args []any  `json:"args,omitempty"`
}

// A table has the rows of a SELECT or of a RETURNING clause. Each row is a JSON array.
type table struct {
	Columns []string          `json:"columns,omitempty"`
	Rows    []json.RawMessage `json:"rows,omitempty"`
}

// An outcome is the result of a command: a table for each statement, or the reason why none took effect.
type outcome struct {
	Results []table `json:"results,omitempty"`
	Error   string  `json:"error,omitempty"`
}

// A rejection is an error that follows from the request and the replicated state, so every member gets the same one.
type rejection string

func (r rejection) Error() string { return string(r) }

func rejectf(format string, args ...any) error { return rejection(fmt.Sprintf(format, args...)) }

func isRejection(err error) bool {
	_, ok := errors.AsType[rejection](err)
	return ok
}

// decode parses one JSON value. It keeps numbers as text, since float64 cannot hold every SQLite integer.
func decode(data []byte, v any) error {
	d := json.NewDecoder(bytes.NewReader(data))
	d.UseNumber()
	d.DisallowUnknownFields()
	if err := d.Decode(v); err != nil {
		return rejectf("decode the request: %v", err)
	}
	if _, err := d.Token(); err != io.EOF {
		return rejectf("decode the request: data follows the JSON value")
	}
	return nil
}

// values returns the arguments as the driver takes them.
func (s statement) values() ([]any, error) {
	values := make([]any, len(s.Args))
	for i, arg := range s.Args {
		switch arg := arg.(type) {
		case nil, bool, string:
			values[i] = arg
		case json.Number:
			var err error
			if values[i], err = arg.Int64(); err != nil {
				values[i], err = arg.Float64()
			}
			if err != nil {
				return nil, rejectf("argument %d is out of range", i+1)
			}
		default:
			return nil, rejectf("argument %d must be null, a Boolean, a number or a string", i+1)
		}
	}
	return values, nil
}
