package recordcache_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"althing/process"
	"althing/server/node/recordcache"
)

// TestOrder steps inputs with random keys, against a database that answers late and gets changes later. Each input must
// see what the one before it of the same key has written, and all of one key are stepped in order.
func TestOrder(t *testing.T) {
	for seed := range uint64(200) {
		r := rand.New(rand.NewPCG(seed, 1))
		d := recordcache.New(int64(r.IntN(2000)))
		database, want, last := map[string]string{}, map[string]string{}, map[string]int{}
		var log []func()
		lsn, applied := uint64(0), uint64(0)
		var asked []string
		stepped := 0
		step := func(n int, records []process.Record) {
			stepped++
			for _, x := range records {
				if string(x.Value) != want[x.Key] {
					t.Fatalf("seed %d: input %d sees %q under %s, want %q", seed, n, x.Value, x.Key, want[x.Key])
				}
				if last[x.Key] >= n {
					t.Fatalf("seed %d: input %d was stepped after input %d", seed, n, last[x.Key])
				}
				last[x.Key] = n
				lsn++
				value := ""
				if r.IntN(4) > 0 {
					value = fmt.Sprintf("%d by %d", lsn, n)
				}
				want[x.Key] = value
				d.Write(process.Record{Key: x.Key, Value: []byte(value)}, lsn)
				log = append(log, func() { database[x.Key] = value })
			}
		}
		settle := func() {
			for it := d.Next(); it != nil; it = d.Next() {
				step(int(it.In.Timer), it.In.Records)
				d.Done(it)
			}
			asked = append(asked, d.Missing()...)
		}
		const inputs = 100
		for n := 1; n <= inputs || stepped < inputs; n++ {
			if n <= inputs {
				keys := []string{fmt.Sprint("k", r.IntN(6))}
				if other := fmt.Sprint("k", r.IntN(6)); other != keys[0] && r.IntN(3) == 0 {
					keys = append(keys, other)
				}
				if records, now := d.Enter(process.Input{Timer: process.Timer(n)}, keys); now {
					step(n, records)
				}
			}
			if r.IntN(20) == 0 {
				lsn++
				span := process.Range{From: "k1", To: "k4"}
				d.Erase(span, lsn)
				for key := range want {
					if span.Has(key) {
						want[key] = ""
					}
				}
				log = append(log, func() {
					for key := range database {
						if span.Has(key) {
							delete(database, key)
						}
					}
				})
			}
			settle()
			for len(log) > 0 && r.IntN(3) == 0 {
				log[0]()
				log, applied = log[1:], applied+1
				d.Applied(applied)
			}
			for i := 0; i < len(asked) && r.IntN(2) == 0; {
				i = r.IntN(len(asked))
				load := d.Loaded
				if r.IntN(4) == 0 {
					load = d.LoadedOnce
				}
				load(asked[i], []byte(database[asked[i]]))
				asked = slices.Delete(asked, i, i+1)
			}
			settle()
		}
		if d.Waiting() != 0 {
			t.Fatalf("seed %d: %d records are still waited for", seed, d.Waiting())
		}
	}
}

// A record that is used again and again stays while many others come and go, and those do go.
func TestHotStays(t *testing.T) {
	d := recordcache.New(64 << 10)
	here := func(key string) bool {
		_, now := d.Enter(process.Input{}, []string{key})
		if !now {
			d.Loaded(d.Missing()[0], make([]byte, 100))
			d.Done(d.Next())
		}
		return now
	}
	here("hot")
	for n := range 10_000 {
		if here(fmt.Sprint("cold", n)); n%50 == 0 && !here("hot") {
			t.Fatalf("%d cold records displaced the hot one", n)
		}
	}
	if here("cold0") {
		t.Error("the first cold record is still there")
	}
}
