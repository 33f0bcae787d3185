package units

import "testing"

func TestSprintf(t *testing.T) {
	got := Sprintf("%.2g %.2g %.4g %.2g %v %v %.0f %d %s", 99.6, 3.14, 12345.6, 0.0000123, 5e6, 1e-6, 2.4, 7, "x")
	if want := "100 3.1 12346 0.000012 5000000 0.000001 2 7 x"; got != want {
		t.Errorf("%s, want %s", got, want)
	}
}
