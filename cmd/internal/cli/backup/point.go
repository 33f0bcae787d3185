package backup

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strings"
	"time"

	"althing/internal/terminal"
	"althing/internal/units"
	"althing/server/archive"
	"althing/server/archive/blob"
	"althing/server/member"
)

// PointFlags select a point of a continuous backup.
type PointFlags struct {
	ToRevision *int64  `placeholder:"N" help:"Restore a continuous backup to this revision (default: the latest)."`
	ToTime     *string `placeholder:"TIME" help:"Restore it to a time (2026-03-01T14:05:00Z), or a duration ago (15m)."`
	Generation string  `placeholder:"N" help:"Use only this generation of a continuous backup; see althing backup list."`
	KeyFile    string  `placeholder:"FILE" help:"Key of an encrypted continuous backup."`
}

func (f *PointFlags) goal(now time.Time) (g archive.Goal, err error) {
	g.Generation = f.Generation
	switch {
	case f.ToRevision != nil && f.ToTime != nil:
		return g, terminal.Wrong("to-time", *f.ToTime, "expected either this or --to-revision")
	case f.ToRevision != nil && *f.ToRevision < 1:
		return g, terminal.Wrong("to-revision", *f.ToRevision, "expected at least 1")
	case f.ToRevision != nil:
		g.Revision = *f.ToRevision
	case f.ToTime != nil:
		g.Time, err = parseTime(*f.ToTime, now)
	}
	return g, err
}

// parseTime requires a time zone, because the members of a cluster may be restored in different ones.
func parseTime(text string, now time.Time) (time.Time, error) {
	if ago, err := time.ParseDuration(strings.TrimSuffix(text, " ago")); err == nil {
		return now.Add(-ago.Abs()), nil
	}
	at, err := time.Parse(time.RFC3339, strings.Replace(text, " ", "T", 1))
	if err != nil || at.Year() < 1970 || at.Year() > 2200 {
		return at, terminal.Wrong("to-time", text, "expected a time with its zone, such as 2026-03-01T14:05:00Z or "+
			"2026-03-01T15:05:00+01:00, or a duration ago, such as 15m")
	}
	return at, nil
}

// list returns the catalog of the continuous backup at a location.
func list(ctx context.Context, location, keyFile string) (*archive.Catalog, error) {
	var r archive.Repository
	var err error
	if r.Store, err = blob.Open(location); err != nil {
		return nil, terminal.Usage(fmt.Errorf("%s: %w", blob.Redact(location), err))
	}
	if info, err := os.Stat(location); err == nil && !info.IsDir() {
		return nil, terminal.Usage(fmt.Errorf("%s is a file, which has a single point: expected the --backup-url of "+
			"a cluster", location))
	}
	if keyFile != "" {
		if r.Key, err = archive.LoadKey(keyFile); err != nil {
			return nil, terminal.Wrong("key-file", keyFile, "%v", err)
		}
	}
	c, err := r.Catalog(ctx)
	if err == nil && len(c.Generations) == 0 {
		err = terminal.Usage(fmt.Errorf("%s has no continuous backup", r.Store))
	}
	return c, err
}

// plan returns the recovery of the selected point.
func (f *PointFlags) plan(ctx context.Context, location string) (*archive.Recovery, error) {
	goal, err := f.goal(time.Now())
	if err != nil {
		return nil, err
	}
	c, err := list(ctx, location, f.KeyFile)
	if err != nil {
		return nil, err
	}
	r, err := c.Plan(ctx, goal)
	return r, explainKey(err)
}

func explainKey(err error) error {
	if errors.Is(err, archive.ErrKey) {
		return terminal.Usage(fmt.Errorf("%w (--key-file)", err))
	}
	return err
}

// unlessInterrupted replaces an error that only follows from a signal.
func unlessInterrupted(ctx context.Context, err error) error {
	if ctx.Err() != nil && errors.Is(err, context.Canceled) {
		return errors.New("interrupted")
	}
	return err
}

// isContinuous reports whether the source of a restore is a continuous backup, and not a file or a directory of etcd.
func (f *PointFlags) isContinuous(ctx context.Context, location string) bool {
	if *f != (PointFlags{}) || blob.IsURL(location) {
		return true
	}
	_, err := list(ctx, location, "")
	return err == nil || errors.Is(err, archive.ErrFormat)
}

// showProgress reports the downloads of a recovery.
func showProgress(r *archive.Recovery, p *terminal.Progress) {
	r.Progress = func(done, total int64) { p.Report("reading the continuous backup", done, total) }
}

// A restoredPoint has the further fields in the JSON output of a restore from a continuous backup.
type restoredPoint struct {
	Generation string    `json:"generation"`
	Time       time.Time `json:"time"`
	Keys       int64     `json:"keys"`
	// SameFlags make another member's restore identical, even if the repository has changed since.
	SameFlags []string `json:"sameFlags"`
}

func restoredPointOf(r *archive.Recovery, done *member.Restored) *restoredPoint {
	if r == nil {
		return nil
	}
	return &restoredPoint{r.Generation.Name, r.Point.Time(), done.Keys,
		append(strings.Fields(r.Flags()), "--bump-revision=0", fmt.Sprint("--min-revision=", done.Revision))}
}

// afterRecovery describes a restore from a continuous backup, and what to do next.
func afterRecovery(c *member.Restoration, done *member.Restored) string {
	r := c.Recovery
	text := fmt.Sprintf("Restored %v of generation %d to %s: %s keys, %d leases.\nIt is member %s (%x) of a new "+
		"cluster (%x), whose revisions begin at %d.\n", r.Point, r.Generation.Number, c.Dir, units.Count(done.Keys),
		done.Leases, done.Name, done.Member, done.Cluster, done.Revision)
	if done.Store != nil {
		text += fmt.Sprintf("The first start loads the store's %s keys, and needs --protocol=%s.\n",
			units.Count(done.Store.Keys), done.Protocol)
	}
	if c.DefaultFounders || len(done.Founders) > 1 {
		text += "Restore any other members with the following flags in place of those for the point and the " +
			"revisions. They must print the same cluster ID.\n  " +
			strings.Join(restoredPointOf(r, done).SameFlags, " ") + "\n"
	}
	if c.DefaultFounders {
		return text + "Then start althing serve with this --data-dir. Its --name and --initial-cluster decide the " +
			"members.\n"
	}
	return text + "Then start althing serve with the same --name, --data-dir and --initial-cluster.\n"
}
