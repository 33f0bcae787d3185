package recordcache

import (
	"fmt"
	"testing"
)

// Records that are written again and again neither fill the memory nor displace others.
func TestReplacedRecordsGo(t *testing.T) {
	p, value := newPages(4<<20), make([]byte, 200)
	p.put("rare", []byte("x"))
	for n := range 100_000 {
		p.put(fmt.Sprint(n%1000), value)
	}
	if got, _ := p.get("rare"); string(got) != "x" || p.used() > 1<<20 {
		t.Errorf("the rare record is %q, and %d bytes are used", got, p.used())
	}
}
