package doctor

import "testing"

func TestLostWrites(t *testing.T) {
	all := Examine(of(t, "", "althing_objects_writes_lost 1\n", ""))
	if len(all) != 1 || all[0].Check != "writes-lost" {
		t.Errorf("%+v", all)
	}
}
