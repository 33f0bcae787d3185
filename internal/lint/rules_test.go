package lint

import (
	"bytes"
	"go/ast"
	"slices"
	"strings"
	"unicode/utf8"
)

// checkLevels: an import only goes down.
func checkLevels(all []source, complain complaint) {
	for _, s := range all {
		here, ok := level(s.dir)
		if !ok {
			complain("%s: package %s has no level: give it one in this test", s.path, s.dir)
			continue
		}
		if s.test {
			continue // a test may look at anything
		}
		packages, _ := s.imports()
		for _, r := range packages {
			there, _ := level(r)
			if there > here || there == here && !within(r, s.dir) && !within(s.dir, r) {
				complain("%s (level %d) imports %s (level %d): an import only goes down, so that each "+
					"package can be understood with those below it alone", s.path, here, r, there)
			}
		}
	}
}

// checkTiers: between top-level directories, too, an import only points down.
func checkTiers(all []source, complain complaint) {
	tier := func(dir string) int {
		top, _, _ := strings.Cut(dir, "/")
		if i := slices.IndexFunc(tiers, func(t []string) bool { return slices.Contains(t, top) }); i >= 0 {
			return i
		}
		return slices.IndexFunc(tiers, func(t []string) bool { return t[0] == "" })
	}
	for _, s := range all {
		packages, _ := s.imports()
		for _, r := range packages {
			if !s.test && s.dir != upward && tier(r) > tier(s.dir) {
				complain("%s imports %s, whose top-level directory is higher: move the package up", s.path, r)
			}
		}
	}
}

// checkIndependence: a member knows no protocol and no mode, and its core neither the store nor gRPC.
func checkIndependence(all []source, complain complaint) {
	for start, forbidden := range independent {
		reached := []string{start}
		for i := 0; i < len(reached); i++ {
			for _, s := range all {
				if s.test || s.dir != reached[i] {
					continue
				}
				packages, others := s.imports()
				for _, r := range packages {
					if others = append(others, "althing/"+r); !slices.Contains(reached, r) {
						reached = append(reached, r)
					}
				}
				for _, r := range others {
					if slices.ContainsFunc(forbidden, func(f string) bool { return r == f || within(r, f) }) {
						complain("%s imports %s, on which %s must not depend", s.path, r, start)
					}
				}
			}
		}
	}
}

// checkHosts: no host knows a protocol, and no protocol knows another. What several protocols
// share is in packages of its own.
func checkHosts(all []source, complain complaint) {
	for _, s := range all {
		inside := func(dir string) bool { return s.dir == dir || within(s.dir, dir) }
		isHost := slices.ContainsFunc(hosts, inside) && !slices.ContainsFunc(notHosts, inside)
		packages, _ := s.imports()
		for _, r := range packages {
			isProtocol := r == "protocol" || within(r, "protocol") && !within(r, "protocol/internal")
			switch {
			case !isProtocol || s.test && s.dir == "protocol":
			case isHost && !s.test:
				complain("%s imports %s: a host is handed its protocol, or it could be bent to one", s.path, r)
			case within(s.dir, "protocol"):
				complain("%s imports %s: what two protocols need moves down a level and gets a noun", s.path, r)
			}
		}
	}
}

// checkPurity: a process is a function of its inputs.
func checkPurity(all []source, complain complaint) {
	for _, s := range all {
		pure := s.dir == "process" || within(s.dir, "protocol")
		if !pure || s.test {
			continue
		}
		_, others := s.imports()
		for _, p := range others {
			if slices.Contains(impure, p) || strings.Contains(strings.Split(p, "/")[0], ".") {
				complain("%s imports %q: a process reads nothing but its receiver and its input, or it could be "+
					"neither replayed nor explored", s.path, p)
			}
		}
		ast.Inspect(s.file, func(n ast.Node) bool {
			switch n := n.(type) {
			case *ast.GoStmt, *ast.SelectStmt, *ast.SendStmt, *ast.ChanType:
				complain("%s: goroutines and channels are for hosts", s.fset.Position(n.Pos()))
			case *ast.SelectorExpr:
				x, ok := n.X.(*ast.Ident)
				if ok && x.Name == "time" && slices.Contains([]string{"Now", "Since", "Sleep", "After"}, n.Sel.Name) {
					complain("%s: a process is told the time", s.fset.Position(n.Pos()))
				}
			}
			return true
		})
	}
}

// checkSendNow: a message that may overtake the disk needs a reason beside it.
func checkSendNow(all []source, complain complaint) {
	for _, s := range all {
		if !within(s.dir, "protocol") || s.test {
			continue
		}
		lines := bytes.Split(s.text, []byte("\n"))
		for i, l := range lines {
			if !bytes.Contains(l, []byte(".SendNow(")) {
				continue
			}
			said := false
			for j := i - 1; j >= 0 && bytes.HasPrefix(bytes.TrimSpace(lines[j]), []byte("//")); j-- {
				said = said || bytes.HasPrefix(bytes.TrimSpace(lines[j]), []byte("// Now:"))
			}
			if !said {
				complain(`%s:%d: SendNow without a comment above it that begins "Now:" and says why it may `+
					"overtake the disk", s.path, i+1)
			}
		}
	}
}

// checkNames: a package is named after what is inside.
func checkNames(all []source, complain complaint) {
	for _, s := range all {
		if slices.Contains(drawers, s.file.Name.Name) {
			complain("%s: package %s: a drawer for everything; find the noun", s.path, s.file.Name.Name)
		}
	}
}

// checkSizes: a line, a function and a file have limits.
func checkSizes(all []source, complain complaint) {
	check := func(what string, size, limit int, advice string) {
		if size > limit {
			complain("%s has %d lines, of %d at most: %s", what, size, limit, advice)
		}
	}
	for _, s := range all {
		n := bytes.Count(s.text, []byte("\n"))
		for i, l := range strings.Split(string(s.text), "\n") {
			tag := strings.HasSuffix(l, "`") // a struct tag cannot be broken
			if w := utf8.RuneCountInString(strings.ReplaceAll(l, "\t", "    ")); w > maxColumns && !tag {
				complain("%s:%d: %d columns, of %d at most", s.path, i+1, w, maxColumns)
			}
		}
		if s.test {
			continue
		}
		check(s.path, n, maxFile, "find the seam")
		for _, d := range s.file.Decls {
			if f, ok := d.(*ast.FuncDecl); ok && f.Body != nil {
				lines := s.fset.Position(f.End()).Line - s.fset.Position(f.Pos()).Line + 1
				check(s.path+":"+f.Name.Name, lines, maxFunc, "a function fits a screen")
			}
		}
	}
}

// checkDocs: every package says what it is, every exported name what it does. A method that an
// interface asks for is explained there.
func checkDocs(all []source, complain complaint) {
	asked := interfaceMethods(all)
	documented := map[string]bool{}
	packages := map[string]string{}
	for _, s := range all {
		if s.test {
			continue
		}
		packages[s.dir] = s.path
		documented[s.dir] = documented[s.dir] || s.file.Doc != nil
		for _, d := range s.file.Decls {
			for _, id := range undocumented(d) {
				if f, ok := d.(*ast.FuncDecl); ok && f.Recv != nil && asked[id.Name] {
					continue
				}
				complain("%s: exported %s has no doc comment", s.fset.Position(id.Pos()), id.Name)
			}
		}
	}
	for dir, path := range packages {
		if !documented[dir] {
			complain("%s: package %s has no package comment: what problem, whose, in which words", path, dir)
		}
	}
}

// interfaceMethods returns the names of methods in the interfaces of the module, and in those of
// other modules that it implements.
func interfaceMethods(all []source) map[string]bool {
	names := map[string]bool{
		"AppendBinary": true, "Error": true, "String": true, "Unwrap": true, "Write": true,
		"Link": true, "OpenReadWrite": true, "ReuseForWrite": true, // vfs.FS of Pebble
	}
	for _, s := range all {
		ast.Inspect(s.file, func(n ast.Node) bool {
			if i, ok := n.(*ast.InterfaceType); ok {
				for _, m := range i.Methods.List {
					for _, id := range m.Names {
						names[id.Name] = true
					}
				}
			}
			return true
		})
	}
	return names
}

// undocumented returns the exported names that a declaration leaves unsaid. A
// comment on a group of constants or variables speaks for all in it.
func undocumented(d ast.Decl) (ids []*ast.Ident) {
	switch d := d.(type) {
	case *ast.FuncDecl:
		if d.Name.IsExported() && d.Doc == nil && exportedReceiver(d) {
			ids = append(ids, d.Name)
		}
	case *ast.GenDecl:
		for _, spec := range d.Specs {
			switch spec := spec.(type) {
			case *ast.TypeSpec:
				if spec.Name.IsExported() && d.Doc == nil && spec.Doc == nil {
					ids = append(ids, spec.Name)
				}
			case *ast.ValueSpec:
				for _, id := range spec.Names {
					if id.IsExported() && d.Doc == nil && spec.Doc == nil && spec.Comment == nil {
						ids = append(ids, id)
					}
				}
			}
		}
	}
	return ids
}

func exportedReceiver(f *ast.FuncDecl) bool {
	if f.Recv == nil {
		return true
	}
	x := f.Recv.List[0].Type
	if star, ok := x.(*ast.StarExpr); ok {
		x = star.X
	}
	if index, ok := x.(*ast.IndexExpr); ok {
		x = index.X
	}
	id, ok := x.(*ast.Ident)
	return ok && id.IsExported()
}
