package manual

import (
	"slices"
	"strings"

	"github.com/alecthomas/kong"
)

// A suggestion is what a word may become.
type suggestion struct{ text, help string }

// complete returns what the last word may become. It returns nothing where a file is expected, or any text.
func complete(root *kong.Node, words []string) []suggestion {
	words, split := join(words)
	if len(words) == 0 {
		words = []string{""}
	}
	at, last := cursor{node: root, given: flagValues{}}, words[len(words)-1]
	for _, w := range words[:len(words)-1] {
		at.pass(w)
	}
	var all []suggestion
	switch name, _, assigned := strings.Cut(last, "="); {
	case at.flag != nil:
		all = at.values(at.flag.Value)
	case assigned && strings.HasPrefix(name, "-"):
		if f := find(at.flags(), name); f != nil {
			all = at.values(f.Value)
		}
		if split {
			last = strings.TrimPrefix(last, name+"=")
			break
		}
		for i := range all {
			all[i].text = name + "=" + all[i].text
		}
	case strings.HasPrefix(last, "-"):
		for _, f := range at.flags() {
			all = append(all, suggestion{"--" + f.Name, f.Help})
		}
	default:
		all = at.next()
	}
	return slices.DeleteFunc(all, func(s suggestion) bool { return !strings.HasPrefix(s.text, last) })
}

// join puts together what bash takes apart: "--flag", "=", "value". It reports whether the last word was
// apart, so that only its value is completed.
func join(words []string) (joined []string, split bool) {
	for i, w := range words {
		last := len(joined) - 1
		split = false
		switch {
		case w == "=" && last >= 0 && strings.HasPrefix(joined[last], "--"):
			joined[last] += w
			split = true
		case i > 0 && words[i-1] == "=" && last >= 0 && strings.HasSuffix(joined[last], "="):
			joined[last] += w
			split = true
		default:
			joined = append(joined, w)
		}
	}
	return joined, split
}

// A cursor is a place in a command line.
type cursor struct {
	node  *kong.Node // the command so far
	args  int        // arguments of it
	flag  *kong.Flag // expects its value as the next word; or nil
	plain bool       // after --, nothing is a flag
	given flagValues
}

// pass moves over a word.
func (c *cursor) pass(word string) {
	switch {
	case c.flag != nil:
		c.given[c.flag.Name], c.flag = word, nil
	case word == "--":
		c.plain = true
	case strings.HasPrefix(word, "-") && !c.plain:
		name, value, assigned := strings.Cut(word, "=")
		switch f := find(c.flags(), name); {
		case f == nil || f.IsBool():
		case assigned:
			c.given[f.Name] = value
		default:
			c.flag = f
		}
	default:
		for _, n := range c.node.Children {
			if n.Name == word && c.args == 0 {
				c.node = n
				return
			}
		}
		if c.node.DefaultCmd != nil {
			c.node = c.node.DefaultCmd
		}
		c.args++
	}
}

// flags returns the flags that may follow.
func (c *cursor) flags() (flags []*kong.Flag) {
	for n := c.node; n != nil; n = n.Parent {
		flags = append(flags, n.Flags...)
	}
	if c.node.DefaultCmd != nil {
		flags = append(flags, c.node.DefaultCmd.Flags...)
	}
	return slices.DeleteFunc(flags, func(f *kong.Flag) bool { return f.Hidden })
}

// next returns the commands and the arguments that may follow.
func (c *cursor) next() (all []suggestion) {
	for _, n := range c.node.Children {
		if !n.Hidden {
			all = append(all, suggestion{n.Name, n.Help})
		}
	}
	n := c.node
	if n.DefaultCmd != nil {
		n = n.DefaultCmd
	}
	if c.args < len(n.Positional) {
		all = append(all, c.values(n.Positional[c.args])...)
	}
	return all
}

func find(flags []*kong.Flag, word string) *kong.Flag {
	for _, f := range flags {
		if word == "--"+f.Name || f.Short != 0 && word == "-"+string(f.Short) {
			return f
		}
	}
	return nil
}

// values returns the values of a flag or an argument of a command, if they can be listed.
func (c *cursor) values(v *kong.Value) (all []suggestion) {
	var names []string
	if v.Enum != "" {
		names = v.EnumSlice()
	}
	n := c.node
	if n.DefaultCmd != nil {
		n = n.DefaultCmd
	}
	if list := choices[path(n)][v.Name]; list != nil {
		names = list(c.given)
	}
	for _, name := range names {
		all = append(all, suggestion{text: name})
	}
	return all
}

// path returns the words of a command, without the name of the program.
func path(n *kong.Node) string {
	var words []string
	for ; n.Parent != nil; n = n.Parent {
		words = slices.Insert(words, 0, n.Name)
	}
	return strings.Join(words, " ")
}
