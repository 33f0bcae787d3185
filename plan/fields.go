package plan

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"althing/internal/nearest"
	"althing/internal/units"
	"althing/region"
)

// A field is one thing that a request says.
type field struct {
	section string
	name    string // in the section
	short   string // on the command line, and in a file without sections
	read    reader
}

// A reader turns what somebody wrote into what the schema wants. A value that it does not
// understand stays as it is, for the schema to refuse, or gives an error that says more. If
// the key does not name the unit of a time, the value must.
type reader func(value any, unit time.Duration) (any, error)

const (
	cluster     = "cluster_config"
	network     = "network_assumptions"
	workload    = "workload"
	environment = "environment"
)

var fields = []field{
	{"", "problem_type", "problem", word},
	{"", "consistency_requirement", "consistency", word},
	{cluster, "nodes", "nodes", count},
	{cluster, "failure_tolerance", "tolerate", count},
	{cluster, "regions", "regions", names},
	{cluster, "survive_region", "survive_region", truth},
	{network, "latency_ms", "latency", span},
	{network, "rtt_ms", "rtt", trips},
	{network, "partition_probability", "partitions", number(units.Share)},
	{network, "byzantine", "byzantine", truth},
	{network, "available_in_partition", "available", truth},
	{network, "open_membership", "open", truth},
	{workload, "read_fraction", "reads", number(units.Share)},
	{workload, "request_bytes", "request_bytes", number(units.Bytes)},
	{workload, "requests_per_second", "rate", number(units.Rate)},
	{workload, "data_type", "data_type", word},
	{workload, "scans", "scans", truth},
	{workload, "pinning", "pinning", truth},
	{workload, "loss_acceptable", "loss", truth},
	{environment, "clock_uncertainty_ms", "uncertainty", span},
	{environment, "node_failure_probability", "down", number(units.Share)},
	{environment, "flush_ms", "flush", span},
}

// wrapper is around the whole request in the schema that planners of this kind share.
const wrapper = "parameters"

var sections = []string{wrapper, top, cluster, network, workload, environment}

// A sheet is a document as the schema has it, while it is put together.
type sheet struct {
	context map[string]any
	broken  []Wrong
	given   map[string]bool // paths that have a value
	flags   bool            // what is wrong is on the command line
}

// plainKey is a key in lower case, with underscores.
func plainKey(key string) string {
	return strings.NewReplacer("-", "_", " ", "_").Replace(strings.ToLower(strings.TrimSpace(key)))
}

// take puts the entries of a mapping where the schema has them: sections may be left out,
// and fields have the names of flags, too.
func (s *sheet) take(entries map[string]any, section string) {
	for _, written := range slices.Sorted(maps.Keys(entries)) {
		key, value := plainKey(written), entries[written]
		if slices.Contains(sections, key) {
			if within, ok := value.(map[string]any); ok {
				s.take(within, key)
			} else if value != nil {
				s.wrong(key, value, "schema: type", "expected a section with fields")
			}
			continue
		}
		i := slices.IndexFunc(fields, func(f field) bool { return key == f.name || key == f.short })
		if i < 0 {
			path := written
			if section != "" && section != top && section != wrapper {
				path = section + "." + written
			}
			s.wrong(path, value, "schema: additionalProperties", fmt.Sprintf("there is no %q%s", written,
				nearest.Question(key, keys())))
			continue
		}
		s.put(&fields[i], key, value)
	}
}

// put reads the value of a field.
func (s *sheet) put(f *field, key string, value any) {
	path := strings.TrimPrefix(f.section+"."+f.name, ".")
	shown := path
	if s.flags {
		shown = "--" + strings.ReplaceAll(f.short, "_", "-")
	}
	if s.given[path] {
		s.wrong(shown, value, "given_once", "this is said twice, under two names")
		return
	}
	s.given[path] = true
	if value == nil {
		return // a key without a value says nothing
	}
	unit := time.Duration(0)
	if key == f.name {
		unit = time.Millisecond // as the name says, where it matters
	}
	is, err := f.read(value, unit)
	if err != nil {
		s.wrong(shown, value, "unit", err.Error())
		return
	}
	in := s.context
	if f.section != "" {
		within, ok := in[f.section].(map[string]any)
		if !ok {
			within = map[string]any{}
			in[f.section] = within
		}
		in = within
	}
	in[f.name] = is
}

func (s *sheet) wrong(path string, value any, rule, text string) {
	if _, whole := value.(map[string]any); whole {
		value = "{…}"
	}
	s.broken = append(s.broken, Wrong{Path: path, Value: value, Rule: rule, Error: text})
}

// keys are all names of fields.
func keys() (all []string) {
	for _, f := range fields {
		all = append(all, f.name)
		if f.short != f.name {
			all = append(all, f.short)
		}
	}
	return append(all, sections[2:]...)
}

// word reads one of several words, in any case.
func word(value any, _ time.Duration) (any, error) {
	if text, ok := value.(string); ok {
		return plainKey(text), nil
	}
	return value, nil
}

// count reads a number of things.
func count(value any, _ time.Duration) (any, error) {
	if text, ok := value.(string); ok {
		if n, err := strconv.Atoi(strings.TrimSpace(text)); err == nil {
			return n, nil
		}
	}
	return value, nil
}

// truth reads yes or no.
func truth(value any, _ time.Duration) (any, error) {
	if text, ok := value.(string); ok {
		switch strings.ToLower(strings.TrimSpace(text)) {
		case "yes", "y", "on", "true":
			return true, nil
		case "no", "n", "off", "false":
			return false, nil
		}
	}
	return value, nil
}

// number returns a reader of numbers that may have a unit.
func number(read func(string) (float64, error)) reader {
	return func(value any, _ time.Duration) (any, error) {
		if text, ok := value.(string); ok {
			return read(text)
		}
		return value, nil
	}
}

// span reads a time, in milliseconds.
func span(value any, unit time.Duration) (any, error) {
	text, ok := value.(string)
	if !ok {
		if text = fmt.Sprint(value); unit != 0 || !numeric(value) {
			return value, nil
		}
	}
	d, err := units.Duration(text, unit)
	return float64(d) / float64(time.Millisecond), err
}

func numeric(value any) bool {
	switch value.(type) {
	case int, int64, uint64, float64, json.Number:
		return true
	}
	return false
}

// names reads a list: of YAML, or with commas.
func names(value any, _ time.Duration) (any, error) {
	var all []string
	switch v := value.(type) {
	case string:
		if all = strings.Split(v, ","); len(all) == 1 && len(region.Nearest(v)) == 0 {
			if _, err := region.Parse(v); err != nil {
				all = strings.Fields(v) // VA OR CA
			}
		}
	case []string:
		all = v
	case []any:
		for _, name := range v {
			text, ok := name.(string)
			if !ok {
				return value, nil
			}
			all = append(all, text)
		}
	default:
		return value, nil
	}
	list := []any{}
	for _, name := range all {
		if name = strings.TrimSpace(name); name != "" {
			list = append(list, name)
		}
	}
	return list, nil
}

// trips reads round trips: a mapping in a mapping, or from:to=time.
func trips(value any, unit time.Duration) (any, error) {
	all := map[string]any{}
	put := func(from, to string, takes any) error {
		ms, err := span(takes, unit)
		if from, to = strings.TrimSpace(from), strings.TrimSpace(to); err != nil || from == "" || to == "" {
			return fmt.Errorf("expected two regions and a time, such as fra:ams=7.5ms: %w", err)
		}
		row, ok := all[from].(map[string]any)
		if !ok {
			row = map[string]any{}
			all[from] = row
		}
		row[to] = ms
		return nil
	}
	switch v := value.(type) {
	case map[string]any:
		for _, from := range slices.Sorted(maps.Keys(v)) {
			row, ok := v[from].(map[string]any)
			if !ok {
				a, b, two := strings.Cut(from, ":")
				if !two {
					return value, nil
				}
				row, from = map[string]any{b: v[from]}, a
			}
			for _, to := range slices.Sorted(maps.Keys(row)) {
				if err := put(from, to, row[to]); err != nil {
					return nil, err
				}
			}
		}
		return all, nil
	case string:
		return trips([]any{v}, unit)
	case []string:
		return trips(strings.Join(v, ","), unit)
	case []any:
		for _, entry := range v {
			for _, trip := range strings.Split(fmt.Sprint(entry), ",") {
				ways, takes, _ := strings.Cut(trip, "=")
				from, to, _ := strings.Cut(ways, ":")
				if err := put(from, to, strings.TrimSpace(takes)); err != nil {
					return nil, err
				}
			}
		}
		return all, nil
	}
	return value, nil
}
