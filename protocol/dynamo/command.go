package dynamo

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"althing/process"
)

// A quorum is how many nodes must have answered. The numbers from 1 on stand for themselves.
type quorum int

const (
	none     quorum = 0
	majority quorum = -1 // of the copies of the key
	all      quorum = -2 // of them
	local    quorum = -3 // a majority of those in the zone of the coordinator
)

// of returns the number for a key with these copies.
func (q quorum) of(n replicas) int {
	switch q {
	case majority:
		return n.all/2 + 1
	case local:
		return n.local/2 + 1
	case all:
		return n.all
	}
	return int(q)
}

// needs are the quorums of one request, by their names in the paper and in Riak.
type needs struct {
	any     quorum // R or W: nodes that answered, whoever they are
	primary quorum // PR or PW: of them, owners of the key
	durable quorum // DW: of them, those that have it on their disks
	before  quorum // R of a change: nodes whose data it comes after

	// Reads. found has only nodes count that have a value. So many that have none end the read that it cannot succeed;
	// with basic, a majority of them does.
	found, basic bool
}

// A command is a Command that makes sense.
type command struct {
	verb    string
	key     key
	needs   needs
	token   token
	bound   bool // there is a token
	value   []byte
	changes []Change
	back    bool
	binary  bool // the answer is to be an Answer

	deadline    Instant
	batch       []Step
	view        View
	now         Instant // 0: the time of the step
	unconfirmed bool
	recheck     quorum
}

// A verb of a Command says what it is for.
type verb struct {
	write bool
	plain bool // not for data types
}

var verbs = map[string]verb{"get": {}, "who": {}, "put": {write: true, plain: true}, "del": {write: true},
	"change": {write: true}, "reclaim": {write: true}}

// read reads a command, as text or as AppendBinary wrote it. It shares cmd.
func read(cmd []byte) (c Command, binary bool, err error) {
	if len(cmd) > 0 && cmd[0] == tagCommand {
		return c, true, c.UnmarshalBinary(cmd)
	}
	c, err = parseText(cmd)
	return c, false, err
}

// parse returns a command that makes sense. The error is for people.
func parse(cmd []byte, partitions int) (c command, err error) {
	x, binary, err := read(cmd)
	if err != nil {
		return c, err
	}
	v, ok := verbs[x.Verb]
	if !ok {
		return c, unknownVerb(x.Verb, slices.Sorted(maps.Keys(verbs)))
	}
	c.verb, c.value, c.changes, c.back, c.binary = x.Verb, x.Value, x.Changes, x.Back, binary
	c.deadline, c.batch, c.view, c.now, c.unconfirmed = x.Deadline, x.Batch, x.View, x.Now, x.Unconfirmed
	if c.key, err = parseKey(x.Key, partitions); err != nil {
		return c, err
	}
	usual := majority
	if c.key.Placement != 0 && c.verb != "who" { // A who waits for all zones, and may come from any.
		usual = local
	}
	if c.needs, err = parseNeeds(x.Quorums, v.write, usual); err != nil {
		return c, err
	}
	if x.Recheck != "" {
		if c.recheck, err = parseQuorum("r", x.Recheck); err != nil {
			return c, err
		}
	}
	if v.plain && c.key.Content.dataType() {
		return c, fmt.Errorf("%s is not for the bucket of %s", c.verb, x.Key)
	}
	if c.bound = x.Token != ""; c.bound {
		if c.token, err = parseToken(x.Token, x.Key); err != nil {
			return c, err
		}
	}
	if len(c.value) > maxValue {
		return c, fmt.Errorf("a value has %d bytes: at most %d are allowed", len(c.value), maxValue)
	}
	switch {
	case c.deadline < 0 || c.deadline > 0 && c.verb != "put":
		err = errors.New("only a put has a deadline, which is a time after 1970")
	case c.batch != nil:
		err = c.checkBatch()
	case c.verb == "change":
		err = checkChanges(&c.key, c.changes)
	case c.needs.before != none:
		err = fmt.Errorf("there is no quorum \"r\" here: expected w, pw or dw, and r before changes of a data type")
	case c.verb == "reclaim":
		err = c.prepareReclaim()
	}
	return c, err
}

// checkBatch returns an error if a batch does not fit its key, or is too large.
func (c *command) checkBatch() error {
	if c.verb != "change" || c.key.Content != Any || len(c.changes) > 0 || c.bound {
		return errors.New("a batch takes the place of the changes of a key of the content any, and has no token")
	}
	if len(c.batch) > maxChanges {
		return fmt.Errorf("a batch has %d steps: at most %d are allowed", len(c.batch), maxChanges)
	}
	if changes := c.allChanges(); len(changes) > 0 {
		return checkChanges(&c.key, changes)
	}
	return nil
}

// allChanges returns the changes of the command, or of all steps of its batch.
func (c *command) allChanges() []Change {
	changes := slices.Clip(c.changes)
	for i := range c.batch {
		changes = append(changes, c.batch[i].Changes...)
	}
	return changes
}

// instant returns the time by which deadlines have passed for a command.
func (r *Replica) instant(c *command) Instant { return cmp.Or(c.now, Instant(r.now.Milliseconds())) }

func unknownVerb(verb string, known []string) error {
	return fmt.Errorf("there is no command %q: expected one of %s", verb, strings.Join(known, ", "))
}

// words are the changes of data types in the text form.
var words = map[string]Action{"inc": Increment, "add": Add, "rem": Remove, "hset": Assign, "hdel": Reset,
	"on": Enable, "off": Disable, "expire": Expire, "persist": Persist}

var space = []byte{' '}

// pathSeparator is between the names of a path in the text form.
const pathSeparator = "/"

// parseText reads the text form, which the package comment has.
func parseText(text []byte) (c Command, err error) {
	head, rest, _ := bytes.Cut(text, space)
	key, rest, _ := bytes.Cut(rest, space)
	word, quorums, _ := strings.Cut(string(head), ",")
	c.Verb, c.Quorums, c.Key = word, quorums, string(key)
	switch word {
	case "get", "who", "del", "reclaim":
		c.Token = string(rest)
		return c, nil
	case "set":
		token, value, _ := bytes.Cut(rest, space)
		if c.Verb, c.Token, c.Value = "put", string(token), value; c.Token == "" {
			return c, errToken
		}
		return c, nil
	case "put":
		c.Value = rest
		return c, nil
	}
	x := Change{Do: words[word]}
	if x.Do == 0 {
		known := slices.AppendSeq([]string{"get", "who", "del", "reclaim", "set", "put"}, maps.Keys(words))
		slices.Sort(known)
		return c, unknownVerb(word, known)
	}
	c.Verb, c.Changes = "change", []Change{x}
	return c, c.Changes[0].parse(strings.HasPrefix(c.Key, "@"+contents[Map]), word, rest)
}

// parse reads what follows the key: in a map a path, and a value if the change needs one.
func (x *Change) parse(inMap bool, word string, rest []byte) error {
	path, value, more := rest, []byte(nil), len(rest) > 0
	if x.Do < Enable {
		path, value, more = bytes.Cut(rest, space)
	}
	switch {
	case inMap:
		x.Path = strings.Split(string(path), pathSeparator)
	case x.Do == Assign || x.Do == Reset:
		x.Path = []string{string(path)}
	default:
		value, more = rest, len(rest) > 0
	}
	if x.Value = value; !more && x.Do != Persist {
		return fmt.Errorf("%s needs a value behind the key", word)
	}
	return nil
}

// parseNeeds reads "r=2,pr=1" or "w=all,dw=1". usual is the default of r and w.
func parseNeeds(text string, write bool, usual quorum) (needs, error) {
	n, letter := needs{any: usual}, "r"
	if write {
		letter = "w"
	}
	durable := false
	for word := range strings.SplitSeq(text, ",") {
		name, value, _ := strings.Cut(word, "=")
		var to *quorum
		switch {
		case text == "":
			continue
		case name == letter:
			to = &n.any
		case name == "p"+letter:
			to = &n.primary
		case name == "dw" && write:
			to, durable = &n.durable, true
		case write && name == "r": // of a change
			to = &n.before
		case !write && (name == "notfound_ok" || name == "basic_quorum") && (value == "true" || value == "false"):
			if on := value == "true"; name == "basic_quorum" {
				n.basic = on
			} else {
				n.found = !on
			}
			continue
		case write:
			return n, fmt.Errorf("there is no quorum %q here: expected w, pw or dw, and r before changes of a data "+
				"type", word)
		default:
			return n, fmt.Errorf("there is no quorum %q here: expected r, pr, or notfound_ok or basic_quorum "+
				"with true or false", word)
		}
		var err error
		if *to, err = parseQuorum(name, value); err != nil {
			return n, err
		}
	}
	if !durable {
		n.durable = n.any
	}
	return n, nil
}

// parseQuorum reads the value of the quorum with a name.
func parseQuorum(name, value string) (quorum, error) {
	switch value {
	case "one":
		return 1, nil
	case "quorum":
		return majority, nil
	case "local_quorum":
		return local, nil
	case "all":
		return all, nil
	}
	n, err := strconv.Atoi(value)
	if err != nil || n < 0 || n > maxCopies {
		return none, fmt.Errorf("%s=%s: expected a number, or one, quorum, local_quorum or all", name, value)
	}
	return quorum(n), nil
}

// counts returns the numbers for a key with so many copies; at least one node must answer.
func (n needs) counts(copies replicas) (any, primary, durable int) {
	return max(1, n.any.of(copies)), n.primary.of(copies), n.durable.of(copies)
}

// misses returns how many nodes without a value end a read of a key with so many copies; 0: they count like others.
func (n needs) misses(copies replicas) int {
	if !n.found {
		return 0
	}
	any, primary, _ := n.counts(copies)
	if (n.any == local) != (n.primary == local) {
		primary = 0 // It counts other nodes than the misses do.
	}
	if n.any == local {
		copies.all = copies.local
	}
	most := copies.all - max(any, primary) + 1
	if n.basic {
		most = min(most, majority.of(copies))
	}
	return most
}

// writes reports whether the request changes something.
func (c *command) writes() bool { return verbs[c.verb].write }

// Needs implements process.Keeper: the record of each key that is named.
func (r *Replica) Needs(in *process.Input, keys []string) []string {
	first := len(keys)
	add := func(name string) {
		k, err := parseKey(name, r.partitions)
		if err != nil {
			return
		}
		if record := k.record(); !slices.Contains(keys[first:], record) {
			keys = append(keys, record)
		}
	}
	if in.Kind == process.Submit {
		for i := range in.Reqs {
			if kind := in.Reqs[i].Kind; kind == process.Command || kind == process.Read {
				c, _, _ := read(in.Reqs[i].Cmd) // one that makes no sense needs no record, and gets one at worst
				add(c.Key)
			}
		}
	}
	switch m := in.Msg.(type) {
	case *Put:
		add(m.Key)
	case *Get:
		add(m.Key)
	case *Done:
		if !m.bare() {
			add(m.Key)
		}
	case *Open:
		add(m.Key)
	case *Resume:
		add(m.Key)
	}
	return keys
}
