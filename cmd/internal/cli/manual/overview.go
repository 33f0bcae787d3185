package manual

import (
	"fmt"
	"io"
	"slices"
	"strings"
	"text/tabwriter"

	"github.com/alecthomas/kong"
)

// A task is a group of top-level commands.
type task struct {
	title    string
	commands []*kong.Node
}

// tasks groups the visible top-level commands by their group tags, in the order of the command tree.
func tasks(app *kong.Application) (all []task) {
	for _, n := range app.Children {
		if n.Hidden {
			continue
		}
		title := "Other"
		if n.Group != nil {
			title = n.Group.Title
		}
		i := slices.IndexFunc(all, func(t task) bool { return t.title == title })
		if i < 0 {
			i, all = len(all), append(all, task{title: title})
		}
		all[i].commands = append(all[i].commands, n)
	}
	return all
}

// Overview prints what the program does without arguments: the names of its commands, by task.
func Overview(to io.Writer, app *kong.Application) {
	fmt.Fprintf(to, "%s\n\nUsage: %s COMMAND [FLAGS]\n\n", app.Help, app.Name)
	w := tabwriter.NewWriter(to, 0, 0, 3, ' ', 0)
	for _, t := range tasks(app) {
		var names []string
		for _, n := range t.commands {
			names = append(names, n.Name)
		}
		fmt.Fprintf(w, "  %s\t%s\n", t.title, strings.Join(names, ", "))
	}
	w.Flush()
	fmt.Fprintf(to, "\nStart with `%s up`, a cluster on this machine. `%[1]s help` describes the commands,\n"+
		"and `%[1]s help COMMAND` their flags.\n", app.Name)
}
