package backup

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"strings"
	"time"

	"althing/internal/terminal"
	"althing/internal/units"
	"althing/server/archive"
)

// Commands are the subcommands of "althing backup".
type Commands struct {
	List   listCommand   `cmd:"" help:"Show which revisions and times a continuous backup can restore."`
	Verify verifyCommand `cmd:"" help:"Read all of a continuous backup, and restore it to a temporary directory."`
	Keygen keygenCommand `cmd:"" help:"Create a key file that encrypts a continuous backup."`
}

type listCommand struct {
	Target string `arg:"" help:"The --backup-url of a cluster."`
	Output string `short:"o" enum:"text,json" default:"text" help:"text or json."`
}

// A point is an archive.Position in the output.
type point struct {
	Revision int64     `json:"revision"`
	Time     time.Time `json:"time"`
}

func pointOf(p archive.Position) point { return point{p.Revision, p.Time()} }

type span struct {
	First point `json:"first"`
	Last  point `json:"last"`
}

type generation struct {
	Name       string   `json:"name"`
	Number     int      `json:"number"`
	Cluster    string   `json:"clusterID"`
	Protocol   string   `json:"protocol"`
	Continuous bool     `json:"continuous"`
	Reason     string   `json:"reason"`
	Gap        bool     `json:"afterGap"`
	Key        string   `json:"keyID,omitempty"`
	Bases      int      `json:"baseBackups"`
	Segments   int      `json:"segments"`
	Bytes      int64    `json:"bytes"`
	Spans      []span   `json:"spans"`
	Problems   []string `json:"problems"`
}

// A listing describes generations, as text and for JSON.
type listing struct {
	Generations []generation `json:"generations"`
	text        string
	problems    int
}

func listingOf(all []*archive.Generation) *listing {
	l := new(listing)
	var text strings.Builder
	for _, g := range all {
		h := g.Head
		x := generation{Name: g.Name, Number: g.Number, Cluster: fmt.Sprintf("%x", g.Cluster), Protocol: h.Protocol,
			Continuous: g.Continuous(), Reason: string(h.Reason), Key: h.Key, Spans: []span{},
			Gap: h.Reason != "" && h.Reason != archive.ReasonFirst, Problems: append([]string{}, g.Problems()...)}
		x.Bases, x.Segments, x.Bytes = g.Size()
		fmt.Fprintf(&text, "generation %d of cluster %s%s\n", x.Number, x.Cluster, x.traits())
		if x.Gap {
			fmt.Fprintf(&text, "  after a gap  %s\n", x.Reason)
		}
		fmt.Fprintf(&text, "  objects      base backups: %d, segments: %d, bytes: %s\n", x.Bases, x.Segments,
			units.Count(x.Bytes))
		for _, s := range g.Spans() {
			if x.Spans = append(x.Spans, span{pointOf(s.First), pointOf(s.Last)}); s.First == s.Last {
				fmt.Fprintf(&text, "  restorable   at %v\n", s.First)
			} else {
				fmt.Fprintf(&text, "  restorable   from %v to %v\n", s.First, s.Last)
			}
		}
		if len(x.Spans) == 0 {
			text.WriteString("  restorable   nothing: it has no base backup\n")
		}
		for _, p := range x.Problems {
			fmt.Fprintf(&text, "  PROBLEM      %s\n", p)
		}
		l.Generations, l.problems = append(l.Generations, x), l.problems+len(x.Problems)
	}
	l.text = text.String()
	return l
}

func (g *generation) traits() string {
	if g.Protocol == "" { // The head is unreadable.
		return ""
	}
	text := ": " + g.Protocol
	if !g.Continuous {
		text += ", full backups only"
	}
	if g.Key == "" {
		return text + ", not encrypted"
	}
	return text + ", encrypted with key " + g.Key
}

// Run fails if an object is missing, or nothing can be restored.
func (c *listCommand) Run(to *terminal.Output) error {
	ctx, stop := terminal.Interrupted()
	defer stop()
	catalog, err := list(ctx, c.Target, "")
	if err != nil {
		return err
	}
	l := listingOf(catalog.Generations)
	if c.Output == "json" {
		err = to.JSON(l)
	} else {
		_, err = fmt.Fprint(to.Out, l.text)
	}
	restorable := false
	for _, g := range l.Generations {
		restorable = restorable || len(g.Spans) > 0
	}
	if err == nil && (l.problems > 0 || !restorable) {
		return terminal.Exit(terminal.ExitBad)
	}
	return err
}

type keygenCommand struct {
	File string `arg:"" help:"File to create."`
}

// Run never replaces a key, because the backups that it has encrypted would be lost.
func (c *keygenCommand) Run(to *terminal.Output) error {
	data, err := archive.NewKeyFile()
	if err != nil {
		return err
	}
	f, err := os.OpenFile(c.File, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if errors.Is(err, fs.ErrExist) {
		return terminal.Usage(fmt.Errorf("%s exists, and backups may need it: choose another name", c.File))
	} else if err != nil {
		return terminal.Usage(err)
	}
	_, err = f.Write(data)
	if err = errors.Join(err, f.Sync(), f.Close()); err != nil {
		return errors.Join(err, os.Remove(c.File))
	}
	_, err = fmt.Fprintf(to.Out, "Wrote %s. Give it to every member as --backup-key-file, and keep a copy outside the "+
		"cluster: nothing can be restored without it.\n", c.File)
	return err
}
