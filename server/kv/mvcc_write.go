package kv

import "github.com/cockroachdb/pebble/v2"

// insert writes a record whose key is new.
func (w *writer) insert(k, v []byte) {
	must(w.b.Set(k, v, nil))
	w.s.content.insert(k, v)
}

// replace writes a record of a small table in place of the one with its key, if there is one; v nil: only removes that.
func (w *writer) replace(k, v []byte) {
	if v == nil {
		must(w.b.Delete(k, nil))
	} else {
		must(w.b.Set(k, v, nil))
	}
	w.s.content.replace(k, v)
}

// lookup returns what is in force of key, in the batch too.
func (w *writer) lookup(key []byte) *head {
	h, ok := w.s.heads.find(key)
	if ok {
		return h
	}
	if rest := w.rest; rest != nil {
		w.rest, w.ahead = nil, true
		w.readAhead(rest)
		return w.lookup(key)
	}
	var err error
	if w.reader == nil {
		w.reader, err = w.newHeadReader()
		must(err)
	}
	found, err := w.reader.read(key)
	must(err)
	return w.s.heads.put(key, found)
}

// A headReader reads from the engine the heads that are not in memory. The engine has the last change of such a key.
type headReader struct {
	it  *pebble.Iterator
	key []byte // scratch
}

func (w *writer) newHeadReader() (*headReader, error) {
	it, err := w.before.Lagging().NewIter(&pebble.IterOptions{
		LowerBound: []byte{tableData}, UpperBound: []byte{tableData + 1}, UseL6Filters: true,
		// If the files have that change too, the write buffers need no search.
		OnlyReadGuaranteedDurable: w.s.heads.forgotten <= w.flushed.Load(),
	})
	return &headReader{it: it}, err
}

func (r *headReader) read(key []byte) (head, error) {
	r.key = appendKey(append(r.key[:0], tableData), key)
	if !r.it.SeekPrefixGE(r.key) {
		return head{}, r.it.Error()
	}
	_, rev, tombstone := cutSuffix(r.it.Key())
	if tombstone {
		return head{}, nil
	}
	b, err := r.it.ValueAndErr()
	if err != nil {
		return head{}, err
	}
	kv := KeyValue{Mod: rev}
	err = cutData(b, &kv)
	return headOf(&kv, len(key)), err
}

// current returns the version of key that is in force, with Version 0 if there is none; nil if its value is not in
// memory.
func (w *writer) current(key []byte) *KeyValue {
	h := w.lookup(key)
	if h.version == 0 {
		return &KeyValue{}
	}
	return w.remembered(key, h)
}

// remembered returns the version that h is of; nil if it is not in memory.
func (w *writer) remembered(key []byte, h *head) *KeyValue {
	if kv := w.recent.find(key, h.mod); kv != nil && kv.Mod == h.mod {
		return kv
	}
	return nil
}

// stored reads the value of the version that h is of.
func (w *writer) stored(key []byte, h *head) *KeyValue {
	if kv := w.remembered(key, h); kv != nil {
		return kv
	}
	w.key = appendDataKey(w.key[:0], key, h.mod, false)
	b, err := value(w.through(), w.key)
	must(err)
	kv := &KeyValue{Key: key, Mod: h.mod}
	must(cutData(b, kv))
	return kv
}

// set makes kv the newest version of its key.
func (w *writer) set(kv *KeyValue, h *head) {
	if h.version == 0 {
		w.did.Keys++
	}
	w.log(Event{KV: *kv}, h)
	w.key = appendDataKey(w.key[:0], kv.Key, kv.Mod, false)
	w.value = appendData(w.value[:0], kv)
	w.insert(w.key, w.value)
	if was := h.lease; was != kv.Lease {
		w.detach(kv.Key, was)
		if kv.Lease != 0 {
			w.insert(attachKey(kv.Lease, kv.Key), nil)
		}
	}
	w.s.meta.written += versionSize(kv.Key, kv.Value)
	*h = headOf(kv, len(kv.Key))
}

// remove ends the life of a key.
func (w *writer) remove(key []byte, h *head) {
	w.did.Keys--
	rev := w.s.meta.rev + 1
	w.log(Event{Delete: true, KV: KeyValue{Key: key, Mod: rev}}, h)
	w.key = appendDataKey(w.key[:0], key, rev, true)
	w.insert(w.key, nil)
	w.detach(key, h.lease)
	w.s.meta.written += versionSize(key, nil)
	*h = head{}
}

func (w *writer) detach(key []byte, lease int64) {
	if lease != 0 {
		k := attachKey(lease, key)
		must(w.b.Delete(k, nil))
		w.s.content.erase(k, nil)
	}
}

// log notes a change of the key that h was in force of.
func (w *writer) log(e Event, h *head) {
	w.events = append(w.events, e)
	w.size += len(e.KV.Key) + len(e.KV.Value) + versionOverhead
	l := logged{key: e.KV.Key, delete: e.Delete, ended: h.mod, freeable: h.size}
	w.logged = appendLogged(w.logged, &l)
}
