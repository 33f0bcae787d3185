package backup

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"althing/internal/terminal"
	"althing/internal/units"
	"althing/server/archive"
	"althing/server/etcd/backup"
	"althing/server/member"
	"althing/server/mode"
)

type verifyCommand struct {
	Target string `arg:"" help:"The --backup-url of a cluster."`
	PointFlags
	Output string `short:"o" enum:"text,json" default:"text" help:"text or json."`
}

// Help implements kong.HelpProvider.
func (verifyCommand) Help() string {
	return "Downloads every object and checks it. Then it restores the selected point, as althing restore would, " +
		"below $TMPDIR. The exit status is 1 if an object is missing or damaged, " +
		"or if the restore fails, and 3 if the key " +
		"does not open all generations."
}

// A trial is the result of a restore that is thrown away.
type trial struct {
	Generation int `json:"generation"`
	point
	Keys      int64  `json:"keys"`
	StoreKeys *int64 `json:"storeKeys,omitempty"`
	Leases    int    `json:"leases"`
	text      string
}

// Run checks all objects first, so that the report is complete even if the restore fails.
func (c *verifyCommand) Run(to *terminal.Output) (err error) {
	ctx, stop := terminal.Interrupted()
	defer stop()
	defer func() { err = unlessInterrupted(ctx, err) }()
	goal, err := c.goal(time.Now())
	if err != nil {
		return err
	}
	catalog, err := list(ctx, c.Target, c.KeyFile)
	if err != nil {
		return err
	}
	progress := to.Progress()
	checked, skipped, err := catalog.Verify(ctx, goal.Generation, func(done, total int64) {
		progress.Report("checking the objects", done, total)
	})
	var t *trial
	if err == nil {
		t, err = tryRestore(ctx, catalog, goal, progress)
	}
	progress.End()
	if len(checked) == 0 {
		return explainKey(err)
	}
	result := struct {
		*listing
		Restored  *trial   `json:"restored,omitempty"`
		Unchecked []string `json:"unchecked,omitempty"`
		OK        bool     `json:"ok"`
	}{listing: listingOf(checked), Restored: t}
	for _, why := range skipped {
		result.Unchecked = append(result.Unchecked, why.Error())
		fmt.Fprintf(to.Err, "Warning: could not check %v.\n", why)
	}
	if err == nil && result.problems > 0 {
		err = fmt.Errorf("the backup has missing or damaged objects: %d", result.problems)
	}
	if err == nil && len(skipped) > 0 {
		err = terminal.Ending(errors.New("some generations were not checked: select the others with --generation, or "+
			"check these with their own key"), terminal.ExitUnknown)
	}
	if result.OK = err == nil; c.Output == "json" {
		return errors.Join(explainKey(err), to.JSON(result))
	}
	if t != nil {
		result.text += t.text
	}
	_, failed := fmt.Fprint(to.Out, result.text)
	return errors.Join(explainKey(err), failed)
}

func tryRestore(
	ctx context.Context, c *archive.Catalog, goal archive.Goal, progress *terminal.Progress,
) (_ *trial, err error) {
	r, err := c.Plan(ctx, goal)
	if err != nil {
		return nil, err
	}
	dir, err := os.MkdirTemp("", "althing-*")
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(dir)) }()
	showProgress(r, progress)
	t := new(trial)
	done, err := (&member.Restoration{
		File: c.Store.String(), Recovery: r, Dir: filepath.Join(dir, "member"), Name: "trial",
		Founders: map[string][]string{"trial": {"http://localhost:2380"}}, Progress: progress.Report,
		Check: func(f *backup.File) error {
			keys, err := mode.CheckBackup(f)
			if f.Store != nil {
				t.StoreKeys = &keys
			}
			return err
		},
	}).RunContext(ctx)
	if err != nil {
		return nil, err
	}
	t.Generation, t.point, t.Keys, t.Leases = r.Generation.Number, pointOf(r.Point), done.Keys, done.Leases
	t.text = fmt.Sprintf("Restored generation %d at %v: %s keys, %d leases", t.Generation, r.Point,
		units.Count(t.Keys), t.Leases)
	if t.StoreKeys != nil {
		t.text += fmt.Sprintf(", and %s keys of the store", units.Count(*t.StoreKeys))
	}
	t.text += ".\n"
	for _, warning := range done.Warnings {
		t.text += "Warning: " + warning + ".\n"
	}
	return t, nil
}
