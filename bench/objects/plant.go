package objects

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"althing/clock"
	"althing/process"
	"althing/protocol/dynamo"
	"althing/server/node"
	"althing/server/node/recorddb"
	"althing/server/node/wal"
)

// storeID is the number of the store in the log of a member.
const storeID = 2

// plant gives so many keys to three members that have run once, have no keys, and are stopped. It takes a fraction
// of the time that clients would need: one replica takes the writes, in the order of their records, and all members
// get its files.
func plant(ctx context.Context, dir string, keys int) error {
	data := func(i int) string { return filepath.Join(dir, strconv.Itoa(i), "data") }
	db, err := recorddb.Open(recorddb.Options{Dir: data(0)})
	if err != nil {
		return err
	}
	state, err := grow(db, keys)
	if err = errors.Join(err, db.Sync(), db.Settle(ctx), db.Close()); err != nil {
		return fmt.Errorf("write %d keys: %w", keys, err)
	}
	for i := range nodes {
		if i > 0 {
			err = errors.Join(err, os.RemoveAll(data(i)), os.CopyFS(data(i), os.DirFS(data(0))))
		}
		err = errors.Join(err, evict(data(i)), save(filepath.Join(dir, strconv.Itoa(i), "wal"), state))
	}
	return err
}

// A grower is a replica without a host.
type grower struct {
	process.Keeper
	out process.Output
}

func (g *grower) step(in process.Input) []process.Effect {
	g.out.Reset()
	g.Step(in, &g.out)
	return g.out.Effects
}

// record returns the key of the record that a message needs.
func (g *grower) record(m process.Msg) string {
	return g.Needs(&process.Input{Kind: process.Receive, Msg: m}, nil)[0]
}

// fullName returns the name of a key of Redis in the store.
func fullName(n int) string {
	return dynamo.Bucket{Content: dynamo.Any, Copies: dynamo.Copies}.Key("/" + keyName(n))
}

// grow writes the records of all keys, and returns what a replica remembers beside them.
func grow(db *recorddb.DB, keys int) (process.Msg, error) {
	g := &grower{Keeper: dynamo.Protocol.New(process.Config{Self: 1, Trailing: 1 << 62}).(process.Keeper)}
	g.step(process.Input{Kind: process.Start, State: &process.State{Group: process.Group{Voters: []process.ID{1, 2, 3}}}})
	leaves := make(map[string][]int) // by what their records begin with
	for n := range keys {
		name := fullName(n)
		record := g.record(&dynamo.Get{Key: name})
		leaf := record[:len(record)-len(name)]
		leaves[leaf] = append(leaves[leaf], n)
	}
	version, text, err := g.sample()
	if err != nil {
		return nil, err
	}
	random, place := rand.NewChaCha8([32]byte{}), ""
	var changes []node.Change
	for _, leaf := range slices.Sorted(maps.Keys(leaves)) {
		if p := leaf[:strings.LastIndexByte(leaf, '.')]; p != place {
			place, version.Dot = p, clock.Dot{Actor: 1}
		}
		changes = changes[:0]
		for _, n := range leaves[leaf] {
			version.Dot.Seq++
			random.Read(text) // or the database would compress it away
			m := &dynamo.Put{Key: fullName(n), Object: dynamo.Object{Versions: []dynamo.Version{version}}}
			m.Past.Add(version.Dot)
			in := process.Input{Kind: process.Receive, From: 2, Msg: m, Records: []process.Record{{Key: leaf + m.Key}}}
			changes = append(changes, node.Change{Records: g.step(in)[0].Records})
		}
		if err := db.Apply(changes); err != nil {
			return nil, err
		}
	}
	return g.step(process.Input{Kind: process.Compact})[0].Msg, nil
}

// sample returns the version that a SET makes, and the part of its value that the client chose.
func (g *grower) sample() (v dynamo.Version, text []byte, err error) {
	text = bytes.Repeat([]byte{'v'}, storedValue)
	c := dynamo.Command{Verb: "change", Key: fullName(0), Changes: []dynamo.Change{{Do: dynamo.Assign, Value: text}}}
	cmd, _ := c.AppendBinary(nil) // never fails
	other := &grower{Keeper: g.Clone().(process.Keeper)}
	for _, e := range other.step(process.Input{Kind: process.Submit, Now: time.Duration(time.Now().UnixNano()),
		Reqs: []process.Request{{Cmd: cmd}}, Records: []process.Record{{Key: g.record(&dynamo.Get{Key: c.Key})}}}) {
		if m, ok := e.Msg.(*dynamo.Put); ok {
			v = m.Versions[0]
			return v, v.Value[bytes.Index(v.Value, text):][:len(text)], nil
		}
	}
	return v, nil, errors.New("a replica refuses a SET")
}

// bare is a save of a store that changes no records, as package node has it in the log.
type bare struct{ process.Msg }

func (m bare) AppendBinary(b []byte) ([]byte, error) { return m.Msg.AppendBinary(append(b, 0, 0)) }

// save appends a checkpoint of the store to a log.
func save(dir string, state process.Msg) error {
	log, err := wal.Open(wal.Dir(dir), wal.Options{}, func(uint32, []byte) error { return nil })
	if err != nil {
		return err
	}
	log.Append(storeID, true, bare{state})
	return log.Close()
}

// evict has the kernel forget the tables below a directory, so that the next read of each block goes to the disk.
func evict(dir string) error {
	return eachTable(dir, func(f *os.File) error {
		const written = unix.SYNC_FILE_RANGE_WRITE_AND_WAIT
		fd := int(f.Fd())
		return errors.Join(unix.SyncFileRange(fd, 0, 0, written), unix.Fadvise(fd, 0, 0, unix.FADV_DONTNEED), f.Close())
	})
}

// eachTable opens each file of records below dir for use, which closes it.
func eachTable(dir string, use func(*os.File) error) error {
	return filepath.WalkDir(dir, func(path string, _ fs.DirEntry, err error) error {
		if err != nil || filepath.Ext(path) != ".sst" {
			return err
		}
		f, err := os.Open(path)
		if errors.Is(err, fs.ErrNotExist) { // it was merged with others meanwhile
			return nil
		}
		if err != nil {
			return err
		}
		return use(f)
	})
}
