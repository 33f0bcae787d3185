package testfile

import (
	"fmt"
	"maps"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"text/template"
)

// Subnet is the network of the nodes. It exists only inside the test's namespaces.
const Subnet = "10.77.0."

// firstAddress is the last byte of the first node's address.
const firstAddress = 11

// A Host is the identity of a node.
type Host struct {
	Name, Address string
	Index         int // within its group, from 1
	Group         string
	Auxiliary     bool
}

// Hosts returns the nodes of all groups, in the order of the file.
func (t *Test) Hosts() (hosts []Host) {
	for _, g := range t.Groups {
		for i := 1; i <= *g.Count; i++ {
			hosts = append(hosts, Host{fmt.Sprint(g.Name, i), fmt.Sprint(Subnet, firstAddress+len(hosts)), i, g.Name,
				g.Auxiliary})
		}
	}
	return hosts
}

// Paths are the locations that templates can refer to.
type Paths struct {
	Data    string // has a directory for each node, and Shared
	Here    string // the directory of the file
	Althing string // this program
}

// Shared returns the directory that all nodes and adapters can write.
func (p Paths) Shared() string { return filepath.Join(p.Data, "shared") }

// A Node is one node, with all templates expanded.
type Node struct {
	Host
	Dir, User  string
	Env        []string
	Files      map[string]string
	Setup, Run []string
	Ready      Ready
	Primary    string
	Faults     []Fault // with the commands for this node
	Client     Client  // with the settings for clients of this node
}

// Nodes expands the templates.
func (t *Test) Nodes(p Paths) ([]Node, error) {
	v := &validator{Test: t}
	nodes := v.render(p)
	return nodes, v.err
}

// A scope has the values that a template can use.
type scope map[string]any

func (v *validator) constants() scope {
	vars := map[string]string{}
	for name, value := range v.Vars {
		vars[name] = string(value)
	}
	return scope{"Vars": vars}
}

func (v *validator) render(p Paths) (nodes []Node) {
	for _, h := range v.Hosts() {
		n, s := Node{Host: h, Dir: filepath.Join(p.Data, h.Name)}, v.constants()
		maps.Copy(s, scope{"Name": h.Name, "Address": h.Address, "Index": h.Index, "Dir": n.Dir, "Group": h.Group,
			"Peers": v.members(h.Group), "Shared": p.Shared(), "Here": p.Here, "Althing": p.Althing})
		g := v.group(h.Group)
		at := fmt.Sprint("nodes.", slices.Index(v.groupNames(), g.Name))
		n.User, n.Ready, n.Files = g.User, g.Ready, v.expandFiles(g.Files, at+".files", s)
		for _, name := range slices.Sorted(maps.Keys(g.Env)) {
			n.Env = append(n.Env, name+"="+v.expand(string(g.Env[name]), at+".env."+name, s))
		}
		for i, command := range g.Setup {
			n.Setup = append(n.Setup, v.expand(command, fmt.Sprint(at, ".setup.", i), s))
		}
		for i, command := range g.Run {
			n.Run = append(n.Run, v.expand(command, fmt.Sprint(at, ".run.", i), s))
		}
		n.Ready.Command = v.expand(g.Ready.Command, at+".ready.command", s)
		n.Primary = v.expand(g.Primary, at+".primary", s)
		for i, f := range v.Faults {
			f.Run = v.expand(f.Run, fmt.Sprint("faults.", i, ".run"), s)
			f.Undo = v.expand(f.Undo, fmt.Sprint("faults.", i, ".undo"), s)
			n.Faults = append(n.Faults, f)
		}
		n.Client = v.renderClient(s)
		nodes = append(nodes, n)
	}
	return nodes
}

func (v *validator) renderClient(s scope) Client {
	c := v.Client
	for _, field := range []struct {
		key   string
		value *string
	}{{"user", &c.User}, {"password", &c.Password}, {"cacert", &c.CACert}, {"cert", &c.Cert}, {"key", &c.Key},
		{"sentinel", &c.Sentinel}, {"database", &c.Database}, {"command", &c.Command}} {
		*field.value = v.expand(*field.value, "client."+field.key, s)
	}
	c.Files = v.expandFiles(c.Files, "client.files", s)
	return c
}

func (v *validator) expandFiles(files map[string]string, path string, s scope) map[string]string {
	expanded := map[string]string{}
	for _, name := range slices.Sorted(maps.Keys(files)) {
		expanded[name] = v.expand(files[name], join(path, name), s)
	}
	return expanded
}

func (t *Test) members(group string) []Host {
	return slices.DeleteFunc(t.Hosts(), func(h Host) bool { return h.Group != group })
}

// templateError matches the prefix of an error of text/template, with the line within the template.
var templateError = regexp.MustCompile(`^template: t:(\d+):(?:\d+:)? (?:executing "t" at )?`)

type boundedText struct{ strings.Builder }

func (b *boundedText) Write(p []byte) (int, error) {
	if b.Len()+len(p) > MaxBytes {
		return 0, fmt.Errorf("it expands to more than %d bytes", MaxBytes)
	}
	return b.Builder.Write(p)
}

func (v *validator) expand(text, path string, s scope) string {
	if !strings.Contains(text, "{{") {
		return text
	}
	var b boundedText
	t, err := template.New("t").Option("missingkey=error").Funcs(v.functions(s)).Parse(text)
	if err == nil {
		err = t.Execute(&b, s)
	}
	if err == nil {
		return b.String()
	}
	message := err.Error()
	if m := templateError.FindStringSubmatch(message); m != nil {
		message = message[len(m[0]):]
		if within, _ := strconv.Atoi(m[1]); v.lines[path+blockSuffix] > 0 {
			v.lines[path] = v.lines[path+blockSuffix] + within - 1
		}
	}
	message = strings.Replace(message, "map has no entry for key", "there is no value", 1)
	v.expect(false, path, "template: %s; here, templates have .%s, and the functions peers, list, nodes and address",
		message, strings.Join(slices.Sorted(maps.Keys(s)), ", ."))
	return ""
}

func (v *validator) functions(s scope) template.FuncMap {
	nodes := func(group string) ([]Host, error) {
		if v.group(group) == nil {
			return nil, fmt.Errorf("there is no group %q", group)
		}
		return v.members(group), nil
	}
	list := func(group, format string, separator ...string) (string, error) {
		hosts, err := nodes(group)
		var items []string
		for _, h := range hosts {
			items = append(items, strings.NewReplacer("{name}", h.Name, "{address}", h.Address,
				"{index}", strconv.Itoa(h.Index)).Replace(format))
		}
		return strings.Join(items, append(separator, ",")[0]), err
	}
	return template.FuncMap{"nodes": nodes, "list": list,
		"peers": func(format string, separator ...string) (string, error) {
			group, _ := s["Group"].(string)
			return list(group, format, separator...)
		},
		"address": func(name string) (string, error) {
			for _, h := range v.Hosts() {
				if h.Name == name {
					return h.Address, nil
				}
			}
			return "", fmt.Errorf("there is no node %q", name)
		}}
}
