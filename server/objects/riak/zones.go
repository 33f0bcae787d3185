package riak

import (
	"encoding/json"
	"errors"
	"fmt"

	"althing/protocol/dynamo"
	"althing/server/objects"
)

// zoneNVal is the property that declares the copies of a bucket per zone.
const zoneNVal = "zone_n_val"

// setZones changes the copies per zone, if a PUT has them. null and {} remove the declaration.
func setZones(p *objects.Properties, sent map[string]any) error {
	value, ok := sent[zoneNVal]
	if !ok {
		return nil
	}
	var copies map[string]int
	if json.Unmarshal([]byte(encode(value)), &copies) != nil {
		return errors.New(`expected the number of copies in each zone, such as {"eu":3,"us":3}`)
	}
	z, err := objects.NewZoneCopies(copies)
	if err != nil || z == p.ZoneCopies {
		return err
	}
	p.ZoneCopies, p.Placement, p.Copies = z, 0, dynamo.Copies
	if z != "" {
		placement := z.Placement(0)
		p.Placement, p.Copies = objects.Unplaced, placement.Copies()
	}
	return nil
}

// checkZones returns an error if the properties that a PUT results in contradict each other.
func checkZones(p *objects.Properties) error {
	if placement := p.ZoneCopies.Placement(0); p.ZoneCopies != "" && p.Copies != placement.Copies() {
		return fmt.Errorf("n_val is the sum of %s, which is %d: leave it out", zoneNVal, placement.Copies())
	}
	for _, q := range []choice{{"r", p.R}, {"w", p.W}, {"pr", p.PR}, {"pw", p.PW}, {"dw", p.DW}} {
		if q.value == objects.LocalQuorum && p.ZoneCopies == "" {
			return fmt.Errorf("%s: %s needs %s: declare that, or choose another quorum", q.name, q.value, zoneNVal)
		}
	}
	return nil
}
