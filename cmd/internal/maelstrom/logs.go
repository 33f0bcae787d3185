package maelstrom

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
)

// maxPoll is how many messages of a log one answer has: a client polls again for more.
const maxPoll = 256

// logs are those of the workload kafka: messages by key, and how far clients have come.
type logs struct {
	messages  map[string][]json.RawMessage // the index is the offset
	committed map[string]int64
}

func newLogs() *logs {
	return &logs{messages: map[string][]json.RawMessage{}, committed: map[string]int64{}}
}

func (*logs) command(m *message) (cmd []byte, read bool, answer *body) {
	op := body{Type: m.Body.Type}
	var fields []*json.RawMessage
	switch op.Type {
	case "send":
		op.Key, op.Msg = m.Body.Key, m.Body.Msg
		fields = append(fields, &op.Key, &op.Msg)
	case "poll", "commit_offsets":
		if op.Offsets = m.Body.Offsets; op.Offsets == nil {
			b := fault(malformed, "offsets are missing")
			return nil, false, &b
		}
	case "list_committed_offsets":
		op.Keys = m.Body.Keys
	default:
		b := fault(unsupported, "kafka does not know %q", op.Type)
		return nil, false, &b
	}
	for key, at := range offsets(&op) {
		if at < 0 {
			b := fault(malformed, "offset %d of %q: expected 0 or more", at, key)
			return nil, false, &b
		}
	}
	cmd, _, answer = encode(&op, fields...)
	return cmd, op.Type == "poll" || op.Type == "list_committed_offsets", answer
}

func (l *logs) apply(cmd []byte) body {
	var op body
	if err := json.Unmarshal(cmd, &op); err != nil {
		return fault(malformed, "decode command: %v", err)
	}
	answer := body{Type: op.Type + "_ok"}
	switch op.Type {
	case "send":
		key := text(op.Key)
		offset := int64(len(l.messages[key]))
		l.messages[key] = append(l.messages[key], op.Msg)
		answer.Offset = &offset
	case "poll":
		found := map[string]json.RawMessage{}
		for key, from := range offsets(&op) {
			all := l.messages[key]
			var pairs []string
			for at := from; at < min(from+maxPoll, int64(len(all))); at++ {
				pairs = append(pairs, fmt.Sprintf("[%d,%s]", at, all[at]))
			}
			if pairs != nil {
				found[key] = list(pairs)
			}
		}
		answer.Msgs = &found
	case "commit_offsets":
		for key, to := range offsets(&op) {
			l.committed[key] = max(to, l.committed[key])
		}
	case "list_committed_offsets":
		found := maps.Clone(l.committed)
		maps.DeleteFunc(found, func(key string, _ int64) bool { return !slices.Contains(op.Keys, key) })
		answer.Offsets = &found
	default:
		return fault(malformed, "command %q", op.Type)
	}
	return answer
}

// offsets returns those of a request, by key.
func offsets(b *body) map[string]int64 {
	if b.Offsets == nil {
		return nil
	}
	return *b.Offsets
}

// text returns a key as the maps of other requests have it: a text without its quotes.
func text(key json.RawMessage) string {
	var s string
	if err := json.Unmarshal(key, &s); err != nil {
		return string(key)
	}
	return s
}
