package api

import (
	"bytes"
	"reflect"
	"testing"

	"althing/protocol/pnyx"
)

// An export keeps any bytes, also with other line ends, and no part of it is taken for the whole.
func TestExport(t *testing.T) {
	items := []pnyx.Item{{Key: "b\xff", Value: []byte("\xfe\x00"), Version: 1<<63 + 1},
		{Key: "a", Value: []byte{}, Version: 1}, {Key: "ä <", Value: []byte("two\nlines"), Version: 2}}
	var b bytes.Buffer
	if err := WriteExport(&b, items); err != nil {
		t.Fatal(err)
	}
	got, err := ParseExport(bytes.ReplaceAll(b.Bytes(), []byte("\n"), []byte("\r\n")))
	if err != nil || !reflect.DeepEqual(got, items) || got[0].Key != "a" {
		t.Errorf("%v, %v", got, err)
	}
	for n := range b.Len() - 1 {
		if _, err := ParseExport(b.Bytes()[:n]); err == nil {
			t.Errorf("the first %d of %d bytes were accepted", n, b.Len())
		}
	}
}
