package plan

import (
	"embed"
	"fmt"
	"slices"
	"sync"

	"github.com/goccy/go-yaml"
)

// data has the systems, the decision table and the failure scenarios, as text that can be
// changed without knowing the code. Tests check that it is complete.
//
//go:embed data
var data embed.FS

// A kind groups systems that react to failures alike: they share their scenarios, and the
// computation of their settings.
type kind string

const (
	ledMajority  kind = "majority with a leader"
	openMajority kind = "quorums without a leader"
	firstBackup  kind = "primary and backups"
	chained      kind = "chain"
	viewed       kind = "group views"
	lying        kind = "quorums among liars"
	partial      kind = "replicas that answer alone"

	single kind = "one node" // of a system of any kind
)

// endorsed is the key of the system for a consortium, which has no leader.
const endorsed = "pnyxdb"

// A system is one that can be recommended.
type system struct {
	Key       string
	Row       string // of the catalog of protocols, for running it; "": none runs
	Serves    bool   // a cluster of "althing serve" with that row is all of it
	Ranged    bool   // that cluster is divided into ranges
	Name      string
	Kind      kind
	Gives     Consistency
	CAP       string
	PACELC    string
	What      string // in a sentence or two
	Guarantee string // what holds whatever happens, within its fault model
	Source    string
	Part      string // what of it the row of the catalog is, if not all
}

// A course is what happens in a scenario, and how it ends. Words in braces stand
// for numbers of the plan: see words.
type course struct{ Behavior, Recovery string }

// The tables are decoded on first use, because every command of the program would pay for them.
var (
	systems = sync.OnceValue(func() []system { return read[[]system]("systems") })
	table   = sync.OnceValue(func() []row { return read[[]row]("table") })
	courses = sync.OnceValue(func() map[kind]map[string]course { return read[map[kind]map[string]course]("scenarios") })
)

// read decodes a table that is part of the program; a mistake in it is one of the
// program, which every test meets.
func read[T any](name string) (table T) {
	text, err := data.ReadFile("data/" + name + ".yaml")
	if err == nil {
		err = yaml.UnmarshalWithOptions(text, &table, yaml.Strict())
	}
	if err != nil {
		panic(fmt.Sprintf("plan: data/%s.yaml: %v", name, err))
	}
	return table
}

func find(key string) *system {
	i := slices.IndexFunc(systems(), func(s system) bool { return s.Key == key })
	return &systems()[i]
}
