package bftstream

import (
	"bytes"
	"reflect"
	"testing"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
)

func answers() []Answer {
	return []Answer{
		{}, Told(7, nil), Told(7, []byte("results")), Told(8, make([]byte, MaxResults+1)),
		{Number: 9, Why: status.New(codes.ResourceExhausted, "full"), Never: true},
		{Number: 9, Why: status.New(codes.Unavailable, "busy")},
	}
}

func TestMessages(t *testing.T) {
	for _, a := range answers() {
		b := a.Append(nil)
		if len(b) > MaxAnswer {
			t.Errorf("%+v takes %d bytes", a, len(b))
		}
		got, err := ParseAnswer(b)
		if err != nil || !bytes.Equal(got.Append(nil), b) || got.Number != a.Number || got.Never != a.Never {
			t.Errorf("%+v came back as %+v: %v", a, got, err)
		}
	}
	for _, r := range []Request{{Signed: []byte("command")}, {Number: 7}} {
		if got, err := ParseRequest(r.Append(nil)); err != nil || !reflect.DeepEqual(got, r) {
			t.Errorf("%+v came back as %+v: %v", r, got, err)
		}
	}
}

func TestResults(t *testing.T) {
	b := AppendResult(nil, []byte("response"), nil)
	b = AppendResult(b, nil, status.Error(codes.NotFound, "no lease"))
	all, err := ParseResults(b)
	if err != nil || len(all) != 2 || string(all[0].Response) != "response" || all[0].Err != nil ||
		status.Code(all[1].Err) != codes.NotFound || status.Convert(all[1].Err).Message() != "no lease" {
		t.Errorf("%+v, %v", all, err)
	}
	if all, err := ParseResults(b[:len(b)-1]); err == nil {
		t.Errorf("results that lack a byte are %+v", all)
	}
}

// Whatever a member or a proxy sends, it is read as one message, or refused.
func FuzzMessages(f *testing.F) {
	for _, a := range answers()[:3] {
		f.Add(a.Append(nil))
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		if a, err := ParseAnswer(b); err == nil {
			again, err := ParseAnswer(a.Append(nil))
			if err != nil || again.Number != a.Number || !bytes.Equal(again.Results, a.Results) {
				t.Errorf("%+v came back as %+v: %v", a, again, err)
			}
		}
		if r, err := ParseRequest(b); err == nil {
			again, err := ParseRequest(r.Append(nil))
			if err != nil || !reflect.DeepEqual(again, r) {
				t.Errorf("%+v came back as %+v: %v", r, again, err)
			}
		}
		_, _ = ParseResults(b) // it must not panic
	})
}
