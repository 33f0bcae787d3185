package api

import (
	"bufio"
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"unicode/utf8"

	"althing/internal/printable"
	"althing/protocol/pnyx"
)

const (
	exportFormat = 1
	// MaxExportBytes bounds an export that is read: a store has 256 MiB, and JSON may need several times as much.
	MaxExportBytes = 2<<30 - 2
)

// An exportHead is the first line of an export. A Value follows for each key, a line each.
type exportHead struct {
	Format int `json:"consortium"`
	Keys   int `json:"keys"`
}

// A Value is that of a key.
type Value struct {
	Key     string `json:"key"`
	Value   string `json:"value"`
	Version uint64 `json:"version"` // how often it was written; 0: never
	// The exact bytes of a key or a value that is not UTF-8: strings of JSON cannot hold them.
	KeyBytes   []byte `json:"keyBytes,omitempty"`
	ValueBytes []byte `json:"valueBytes,omitempty"`
}

func valueOf(x pnyx.Item) Value {
	v := Value{Key: x.Key, Value: string(x.Value), Version: x.Version}
	if !utf8.ValidString(x.Key) {
		v.KeyBytes = []byte(x.Key)
	}
	if !utf8.Valid(x.Value) {
		v.ValueBytes = x.Value
	}
	return v
}

// Item returns the key and the value with their exact bytes.
func (v *Value) Item() pnyx.Item {
	x := pnyx.Item{Key: v.Key, Value: []byte(v.Value), Version: v.Version}
	if v.KeyBytes != nil {
		x.Key = string(v.KeyBytes)
	}
	if v.ValueBytes != nil {
		x.Value = v.ValueBytes
	}
	return x
}

// WriteExport sorts the items and writes them. Members with the same data write the same bytes.
func WriteExport(w io.Writer, items []pnyx.Item) error {
	slices.SortFunc(items, func(a, b pnyx.Item) int { return strings.Compare(a.Key, b.Key) })
	b := bufio.NewWriter(w)
	e := json.NewEncoder(b)
	e.SetEscapeHTML(false)
	err := e.Encode(exportHead{exportFormat, len(items)})
	for i := 0; i < len(items) && err == nil; i++ {
		err = e.Encode(valueOf(items[i]))
	}
	if err != nil {
		return err
	}
	return b.Flush()
}

// ParseExport reads what WriteExport wrote.
func ParseExport(text []byte) (items []pnyx.Item, err error) {
	d := json.NewDecoder(bytes.NewReader(text))
	d.DisallowUnknownFields()
	var head exportHead
	if d.Decode(&head) != nil || head.Format != exportFormat {
		return nil, errors.New("this is not from althing tx export, or from a later release")
	}
	for {
		var v Value
		switch err := d.Decode(&v); {
		case err == nil:
			items = append(items, v.Item())
		case !errors.Is(err, io.EOF):
			return nil, fmt.Errorf("key %d of the export is damaged: %w", len(items)+1, err)
		case len(items) != head.Keys:
			return nil, fmt.Errorf("the export has %d keys, and its first line says %d: it was cut or changed",
				len(items), head.Keys)
		default:
			return items, nil
		}
	}
}

func (a *api) export(w http.ResponseWriter, r *http.Request) {
	var items []pnyx.Item
	if !a.may(w, r, false) {
		return
	}
	stale, ok := a.catchUp(w, r, "")
	if !ok || !a.look(w, func(p *pnyx.Replica) { items = p.Items() }) {
		return
	}
	if slices.ContainsFunc(items, func(x pnyx.Item) bool { return !a.reads(r, x.Key) }) {
		http.Error(w, "an export needs the right to read all keys below /tx/", http.StatusForbidden)
		return
	}
	w.Header().Set("Content-Type", "application/jsonl")
	w.Header().Set(StaleHeader, cmp.Or(printable.String(stale), NotStale))
	_ = WriteExport(w, items) // the client is gone, or sees from the first line that keys are missing
}
