package kv

func (w *applyBatch) onPut(c *Put, r *resultSlot) (Reply, error) {
	if err := c.Check(); err != nil {
		return nil, err
	}
	if err := w.checkAlarms(); err != nil {
		return nil, err
	}
	if err := w.checkPut(c); err != nil {
		return nil, err
	}
	if w.put(c, &r.put); r.put.Prev != nil { // One value is never too large, but those of a batch add up.
		w.replies.note(PairsSize(*r.put.Prev))
	}
	w.finishRevision()
	return &r.put, nil
}

// checkAlarms refuses an operation that needs more space while an alarm is raised.
func (w *applyBatch) checkAlarms() error {
	if len(w.s.meta.alarms) == 0 {
		return nil
	}
	if w.alarmed(Corrupt) {
		return ErrCorrupt
	}
	if w.alarmed(NoSpace) {
		return ErrNoSpace
	}
	return nil
}

// checkPut returns the error that a put would fail with, without changing anything.
func (w *applyBatch) checkPut(c *Put) error {
	if c.Lease != 0 {
		if _, ok := w.s.leases[c.Lease]; !ok {
			return ErrLeaseNotFound
		}
	}
	if (c.IgnoreValue || c.IgnoreLease) && w.lookup(c.Key).version == 0 {
		return ErrKeyNotFound
	}
	return nil
}

func (w *applyBatch) put(c *Put, reply *PutReply) {
	h := w.lookup(c.Key)
	rev := w.s.meta.rev + 1
	kv := KeyValue{Key: c.Key, Value: c.Value, Create: rev, Mod: rev, Version: h.version + 1, Lease: c.Lease}
	reply.Revision = rev
	if h.version > 0 {
		kv.Create = h.create
		if previous := c.PrevKV && !w.unwanted; previous || c.IgnoreValue {
			was := w.readVersion(c.Key, h)
			if previous {
				reply.Prev = was
			}
			if c.IgnoreValue {
				kv.Value = was.Value
			}
		}
		if c.IgnoreLease {
			kv.Lease = h.lease
		}
	}
	w.stats.Puts++
	w.stats.PutBytes += int64(len(kv.Key) + len(kv.Value))
	w.set(&kv, h)
}

// manyKeys is the size from which a deletion is large. It then evicts its keys from the caches instead of updating
// them, and ends the batch.
const manyKeys = 4096

// onDeleteRange does a deletion that is a command of its own.
func (w *applyBatch) onDeleteRange(c *DeleteRange) *DeleteReply {
	w.stats.Deletes++
	found := w.existing(c.Key, c.End)
	if len(found) <= manyKeys {
		reply := w.delete(found, c.PrevKV)
		w.finishRevision()
		return reply
	}
	reply := &DeleteReply{Deleted: int64(len(found))}
	w.events = make([]Event, 0, len(found))
	for i := range found {
		if c.PrevKV {
			w.addPrevious(reply, found[i].key, &found[i].keyMetadata)
		}
		w.remove(found[i].key, &found[i].keyMetadata)
		w.s.keyCache.forget(found[i].key)
	}
	w.finishRevision()
	reply.Revision = w.rev()
	w.restart()
	return reply
}

// deleteRange deletes in ascending order of key, within a transaction.
func (w *applyBatch) deleteRange(c *DeleteRange) *DeleteReply {
	w.stats.Deletes++
	return w.delete(w.existing(c.Key, c.End), c.PrevKV)
}

func (w *applyBatch) delete(found []existingKey, prev bool) *DeleteReply {
	reply := &DeleteReply{}
	for i := range found {
		key := found[i].key
		h, ok := w.s.keyCache.find(key)
		if !ok {
			h = w.s.keyCache.put(key, found[i].keyMetadata)
		}
		if prev {
			w.addPrevious(reply, key, h)
		}
		w.remove(key, h)
		reply.Deleted++
	}
	reply.Revision = w.rev()
	return reply
}

// addPrevious adds the version that is being deleted to a reply, unless that is too large already.
func (w *applyBatch) addPrevious(reply *DeleteReply, key []byte, h *keyMetadata) {
	if !w.unwanted && !w.replies.exceeded() {
		was := w.readVersion(key, h)
		reply.Prev = append(reply.Prev, *was)
		w.replies.charge(PairsSize(*was))
	}
}

// An existingKey is a key with the metadata of its current version.
type existingKey struct {
	key []byte
	keyMetadata
}

// existing returns the keys of a range that exist. They are all found before
// the first of them is deleted.
func (w *applyBatch) existing(key, end []byte) (all []existingKey) {
	if len(end) == 0 {
		if h := w.lookup(key); h.version > 0 {
			all = append(all, existingKey{key, *h})
		}
		return all
	}
	v := &view{r: w.engine.DB(), rev: w.rev(), compacted: w.s.meta.compacted}
	if !w.b.Empty() {
		v = w.view()
	}
	it, err := v.walk(SpanOf(key, end), w.rev())
	must(err)
	for it.next() {
		kv, size, err := it.withoutValue()
		if err != nil {
			must(it.close(err))
		}
		h := keyMetaOf(&kv, 0)
		h.size = versionSize(kv.Key, nil) + uint64(size)
		all = append(all, existingKey{kv.Key, h})
	}
	must(it.close(nil))
	return all
}

// onTxn evaluates all comparisons and checks all chosen operations before it changes anything, so a failed transaction
// has no effect.
func (w *applyBatch) onTxn(t *Txn) (Reply, error) {
	if t.Puts() {
		if err := w.checkAlarms(); err != nil {
			return nil, err
		}
	}
	c, err := choose(t, w.holds)
	must(err)
	if err := w.checkTxn(t, c); err != nil {
		return nil, err
	}
	before := w.stats.Operations()
	w.replies.begin()
	reply := w.txn(t, c)
	if w.stats.Operations()-before > 1 {
		w.stats.Txns++
	}
	w.finishRevision()
	if w.replies.exceeded() && t.ReadOnly() {
		return nil, ErrReplyTooLarge
	}
	return w.replies.end(reply, ErrReplyDropped)
}

// holds evaluates a comparison. For a single key it uses the cached metadata, which the put that usually follows needs
// anyway. So Kubernetes transactions need neither an iterator nor an indexed batch.
func (w *applyBatch) holds(c *Compare) (bool, error) {
	if len(c.End) > 0 || c.Target == CompareValue {
		return w.view().holds(c)
	}
	h := w.lookup(c.Key)
	return c.Holds(&KeyValue{Create: h.create, Mod: h.mod, Version: h.version, Lease: h.lease}), nil
}

func (w *applyBatch) checkTxn(t *Txn, c *choice) (err error) {
	deeper := c.in
	for _, o := range ops(t, c) {
		switch o := o.(type) {
		case *Put:
			err = w.checkPut(o)
		case *Range:
			_, err = w.at(o.Revision)
		case *Txn:
			err = w.checkTxn(o, deeper[0])
			deeper = deeper[1:]
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func (w *applyBatch) txn(t *Txn, c *choice) *TxnReply {
	reply := &TxnReply{Succeeded: c.then}
	deeper := c.in
	for _, o := range ops(t, c) {
		if in, ok := o.(*Txn); ok {
			reply.Replies, deeper = append(reply.Replies, w.txn(in, deeper[0])), deeper[1:]
		} else {
			reply.Replies = append(reply.Replies, w.perform(o))
		}
	}
	reply.Revision = w.rev()
	return reply
}
