package logdamage

import (
	"reflect"
	"testing"

	"althing/process"
)

type number int

func (number) Kind() string                            { return "number" }
func (n number) AppendBinary(b []byte) ([]byte, error) { return append(b, byte(n)), nil }

func record(i int) process.Msg { return number(i) }

// fiveRecords returns a log with a Summary after each record. Summary 102 is the first with the last promise.
func fiveRecords() (t Tracker) {
	for n := 1; n <= 5; n++ {
		t.Note(&Summary{number(100 + n), [2]uint64{uint64(min(n, 2))}}, n)
	}
	return t
}

func TestDamageLastsUntilACheckpoint(t *testing.T) {
	log := fiveRecords()
	intact := log
	log.Damage(1, 2)
	for id := range uint64(2) {
		want := process.Loss{ID: id + 1, Summary: number(105), Records: []process.Msg{number(0), number(3), number(4)}}
		if got := log.Loss(record); !reflect.DeepEqual(got, want) {
			t.Errorf("got %+v, want %+v", got, want)
		}
	}
	if log.Drop(2); !log.Damaged() || log.Readable(0) || !log.Readable(1) || log.Covered() != 3 {
		t.Errorf("after dropping two records: %+v", log)
	}
	if log.Drop(1); log.Damaged() || intact.Damaged() {
		t.Errorf("without the damaged records: %+v; the copy: %+v", log, intact)
	}
}

func TestOnlyThePromiseSurvives(t *testing.T) {
	log := fiveRecords()
	log.Damage(0, 1)
	log.Damage(3, 1)
	log.LoseSummaries(5)
	want := process.Loss{ID: 1, Summary: number(102), Records: []process.Msg{number(1)}, Unbounded: true}
	if got := log.Loss(record); !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v, want %+v", got, want)
	}
	if !log.Readable(2) || log.Readable(4) {
		t.Errorf("the log does not end at the first gap after the Summary: %+v", log)
	}
}
