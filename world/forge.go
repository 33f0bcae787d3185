package world

import (
	"bytes"
	"encoding/base64"
	"slices"

	"althing/process"
	"althing/process/simsig"
	"althing/trace"
)

const (
	errHonest    Cannot = "the replica is not compromised"
	errMalformed Cannot = "the bytes are no message, or do not fit in a frame"
	errNoState   Cannot = "the replica does not have that state"
)

// Compromise makes a replica Byzantine without giving it a twin. Its process keeps running, and the caller may send
// any message in its name with Forge. As with Twin, it is no longer checked, and its answers reach no client.
//
// A member signs for its clients, so commands that a compromised replica signed are valid even if nobody submitted
// them.
func (w *World) Compromise(id process.ID) error {
	r := w.replica(id)
	switch {
	case r == nil:
		return errNobody
	case w.check.compromised.has(r.name):
		return errNone
	}
	w.distrust(r)
	w.check.compromised.flip(r.name)
	w.check.forged = true
	if w.Observe != nil {
		w.event(trace.Event{Kind: "compromise", Node: id})
	}
	return w.end(nil)
}

// distrust excludes a replica from all checks.
func (w *World) distrust(r *replica) {
	if m, ok := w.check.monitor.(interface{ Lies(process.ID) }); ok && !r.lies {
		m.Lies(r.name)
	}
	r.lies = true
}

// forgery caches the last forged message, which usually goes to several receivers.
type forgery struct {
	data []byte
	signed
}

// Forge puts an encoded message of a compromised replica in transit: it is in News.Sent. Like any message, it is lost
// on delivery unless all its signatures verify. If state is not 0, a forged application state with that index travels
// with it. Do not change data afterwards.
func (w *World) Forge(from, to process.ID, data []byte, state uint64) error {
	r, err := w.running(from)
	switch {
	case err != nil:
		return err
	case !w.check.compromised.has(r.name):
		return errHonest
	case w.replica(to) == nil || w.Name(to) == r.name:
		return errLink
	}
	var image *Machine
	if state != 0 {
		if image = r.forgedImage(state); image == nil {
			return errNoState
		}
	}
	err = w.parse(data, r.name)
	if err == errMalformed {
		return err
	}
	m := w.forgery.msg
	if w.Observe != nil {
		w.event(trace.Event{Kind: "forge", Node: from, To: to, N: int(state),
			Note: base64.StdEncoding.EncodeToString(data)})
		if err == nil {
			sent := process.Effect{Kind: process.SendNow, To: to, Msg: m}
			w.ev.Effects = []trace.Effect{trace.NewEffect(&sent, false)}
		}
	}
	if err == nil {
		f := Flight{From: from, To: to, Msg: m, forged: w.forgery.forged, since: w.events + 1, image: image}
		w.News.Sent = append(w.News.Sent, w.net.add(f))
	}
	return w.end(err)
}

// parse decodes and verifies a message into w.forgery, as the receiver's host does. A panic would kill that host.
func (w *World) parse(data []byte, by process.ID) (err error) {
	if f := &w.forgery; f.msg != nil && f.by == by && bytes.Equal(f.data, data) {
		return nil
	}
	if len(data) > w.config.Frame() {
		return errMalformed
	}
	defer func() {
		if x := recover(); x != nil {
			err = violation("Panic", "decoding or verifying a message of replica %d: %v", by, x)
		}
	}()
	m, err := w.protocol.Decode(data)
	if err != nil {
		return errMalformed
	}
	w.forgery = forgery{data, signed{msg: m, by: by, forged: !simsig.Holds(m, by)}}
	return nil
}

// forgedImage returns a forgery of the present or a certified application state with that index, or nil.
func (r *replica) forgedImage(index uint64) *Machine {
	if r.app.state.Index == index {
		index = 0
	}
	return r.image(index)
}

// ForgedStates describes the application states that Forge can attach to messages of a running Byzantine replica: the
// certified ones, and then the present one.
func (w *World) ForgedStates(id process.ID) []process.State {
	r := w.replica(id)
	var states []process.State
	for _, m := range append(slices.Clip(r.kept), r.app) {
		states = append(states, *m.forged().digested())
	}
	return states
}

// Saved returns the i-th newest record of a replica's log, from 0, or nil if there is none.
func (w *World) Saved(id process.ID, i int) process.Msg {
	records := w.replica(id).disk.records
	if i < 0 || i >= len(records) {
		return nil
	}
	return records[len(records)-1-i].msg
}
