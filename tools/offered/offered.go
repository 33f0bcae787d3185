// Package offered knows the packages that other programs may import, and compares what they
// export with what they exported at the last release.
package offered

import (
	"archive/zip"
	"bytes"
	_ "embed"
	"errors"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"golang.org/x/exp/apidiff"
	"golang.org/x/tools/go/gcexportdata"
	"golang.org/x/tools/go/packages"
)

// patterns are the offered packages, for the go command in the module's directory.
var patterns = []string{
	".", "./althingprom", "./althingtest", "./lab",
	"./clock", "./clock/itc", "./confirm", "./crdt", "./explore", "./history/...", "./lease", "./oplog/lanes",
	"./partition", "./process", "./process/processtest", "./protocol/...", "./quorum/...", "./region",
	"./replication", "./retry", "./sim", "./timing", "./trace", "./trace/replay", "./world",
	"./oracle", "./oracle/aggregate", "./oracle/oracletest",
	"./oracle/attack", "./oracle/attest/...", "./oracle/beacon", "./oracle/optimistic", "./oracle/reputation",
	"./oracle/reveal", "./oracle/twap", "./oracle/vrf",
}

// record is a zip archive with the types of each offered package at the last release, written by
// Record.
//
//go:embed record.zip
var record []byte

// Load type-checks the offered packages of the module in dir.
func Load(dir string) ([]*types.Package, *token.FileSet, error) {
	c := &packages.Config{
		Dir:  dir,
		Mode: packages.NeedName | packages.NeedTypes | packages.NeedImports | packages.NeedDeps | packages.NeedSyntax,
		Fset: token.NewFileSet(),
		// The record has the positions of declarations, and must not depend on where the module is.
		ParseFile: func(fset *token.FileSet, name string, source []byte) (*ast.File, error) {
			return parser.ParseFile(fset, filepath.Base(name), source, parser.SkipObjectResolution)
		},
	}
	loaded, err := packages.Load(c, patterns...)
	if err != nil {
		return nil, nil, err
	}
	var all []*types.Package
	for _, p := range loaded {
		if slices.Contains(strings.Split(p.PkgPath, "/"), "internal") { // No other module can import it.
			continue
		}
		for i := range p.Errors {
			err = errors.Join(err, p.Errors[i])
		}
		all = append(all, p.Types)
	}
	return all, c.Fset, err
}

// Record writes the types of the offered packages of the module in dir to the file that the next
// build embeds.
func Record(dir string) error {
	all, fset, err := Load(dir)
	if err != nil {
		return err
	}
	var b bytes.Buffer
	z := zip.NewWriter(&b)
	for _, p := range all {
		w, err := z.Create(p.Path())
		if err == nil {
			err = gcexportdata.Write(w, fset, p)
		}
		if err != nil {
			return fmt.Errorf("record %s: %w", p.Path(), err)
		}
	}
	if err := z.Close(); err != nil {
		return err
	}
	return os.WriteFile("record.zip", b.Bytes(), 0o644)
}

// Released returns the offered packages as they were at the last release.
func Released() (all []*types.Package, err error) {
	z, err := zip.NewReader(bytes.NewReader(record), int64(len(record)))
	if err != nil {
		return nil, err
	}
	fset, imports := token.NewFileSet(), map[string]*types.Package{}
	for _, f := range z.File {
		r, err := f.Open()
		if err != nil {
			return nil, err
		}
		p, err := gcexportdata.Read(r, fset, imports, f.Name)
		if err := errors.Join(err, r.Close()); err != nil {
			return nil, fmt.Errorf("read the record of %s: %w", f.Name, err)
		}
		all = append(all, p)
	}
	return all, nil
}

// Breaks lists what programs written against old can no longer do with new.
func Breaks(old, new []*types.Package) (breaks []string) {
	now := map[string]*types.Package{}
	for _, p := range new {
		now[p.Path()] = p
	}
	for _, p := range old {
		if now[p.Path()] == nil {
			breaks = append(breaks, p.Path()+": the package is gone")
			continue
		}
		for _, c := range apidiff.Changes(p, now[p.Path()]).Changes {
			if !c.Compatible {
				breaks = append(breaks, p.Path()+": "+strings.TrimSpace(c.Message))
			}
		}
	}
	return breaks
}
