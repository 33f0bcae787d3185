package archive

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"time"
)

// formatVersion is the version of the layout and of the segments.
const formatVersion = 1

// maxHeadBytes bounds what is read of a head, which takes under 1 KB.
const maxHeadBytes = 64 << 10

// ErrFormat says that a later release wrote a generation.
var ErrFormat = errors.New("the backup has a newer format: upgrade althing")

// A Reason says why a generation was started. All but ReasonFirst record a gap.
type Reason string

// The reasons.
const (
	ReasonFirst     Reason = "first backup of this cluster"
	ReasonOverflow  Reason = "the buffer overflowed while the target was unavailable"
	ReasonCompacted Reason = "changes were compacted before they were uploaded"
	ReasonDiverged  Reason = "the cluster does not have the history of the previous generation"
	ReasonDamaged   Reason = "the previous generation was damaged or removed"
	ReasonKey       Reason = "the encryption key changed"
)

// A Head describes a generation. It is never encrypted, and has nothing of the cluster's data.
type Head struct {
	Format     int    `json:"format"`
	Reason     Reason `json:"reason"`
	Protocol   string `json:"protocol"`
	Continuous bool   `json:"continuous"`    // it has a log, and not only base backups
	Key        string `json:"key,omitempty"` // see Key.ID
	// Since is when the first generation of this history began, and Restored says that its cluster came from a backup.
	Since    time.Time `json:"since"`
	Restored bool      `json:"restored,omitempty"`

	Writer   string    `json:"writer"` // a member ID
	Released bool      `json:"released,omitempty"`
	Written  time.Time `json:"written"`

	Tail string `json:"tail,omitempty"` // the name of the last segment
	Base string `json:"base,omitempty"` // the name of the last base backup
	// The log has all changes up to Revision, and all that were acknowledged before Through.
	Revision int64     `json:"revision"`
	Through  time.Time `json:"through,omitzero"`
	// Restorable is the latest time to which the cluster can be restored, from this generation or an earlier one.
	Restorable time.Time `json:"restorable,omitzero"`
}

// head reads the head of a generation.
func (r *Repository) head(ctx context.Context, generation string) (h Head, err error) {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	name := generation + "/" + headName
	body, err := r.Store.Get(ctx, name)
	if errors.Is(err, fs.ErrNotExist) {
		return h, &DamageError{Object: name, Missing: true}
	} else if err != nil {
		return h, err
	}
	data, err := io.ReadAll(io.LimitReader(body, maxHeadBytes))
	if err = errors.Join(err, body.Close()); err != nil {
		return h, err
	}
	err = json.Unmarshal(data, &h)
	switch {
	case h.Format > formatVersion:
		return Head{}, fmt.Errorf("%s: %w", name, ErrFormat)
	case err == nil && h.Format < 1:
		err = errors.New("it has no format")
	}
	if err != nil {
		return Head{}, &DamageError{Object: name, Cause: err}
	}
	return h, nil
}

func (r *Repository) putHead(ctx context.Context, generation string, h Head) error {
	data, err := json.Marshal(h)
	if err != nil {
		return err
	}
	return r.put(ctx, generation+"/"+headName, append(data, '\n'))
}

func (r *Repository) put(ctx context.Context, name string, data []byte) error {
	ctx, cancel := context.WithTimeout(ctx, transferTimeout(int64(len(data))))
	defer cancel()
	return r.Store.Put(ctx, name, bytes.NewReader(data), int64(len(data)))
}
