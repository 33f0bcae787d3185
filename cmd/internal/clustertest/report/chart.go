package report

import (
	"fmt"
	"math"
	"time"

	"althing/cmd/internal/clustertest/workload"
	"althing/internal/units"
)

// The geometry of both charts, in the units of their viewBox.
const (
	plotLeft, plotRight = 64, 1180
	plotTop, plotBottom = 24, 224
	// timeBuckets is the most bars of the throughput chart.
	timeBuckets = 240
	// The latency axis is logarithmic, from 100 µs to 10 s.
	lowestLatency, latencyDecades = 100 * time.Microsecond, 5
)

var outcomeClasses = [...]string{workload.OK: "ok", workload.Refused: "ok", workload.Failed: "failed",
	workload.Unknown: "unknown"}

// A chart is a plot over the time of the test, with the faults as bands.
type chart struct {
	Title          string
	Bands          []band
	XTicks, YTicks []tick
	Paths          map[string]string // by class
}

type band struct {
	X, Width    int
	Label, Text string
}

type tick struct {
	At   int
	Text string
}

func (r *Result) x(t time.Duration) int {
	return plotLeft + int((plotRight-plotLeft)*min(float64(t)/float64(max(r.run.Length, 1)), 1))
}

func y(share float64) int { return plotBottom - int((plotBottom-plotTop)*min(max(share, 0), 1)) }

func (r *Result) newChart(title string) *chart {
	const labelWidth = 60
	c := &chart{Title: title, Paths: map[string]string{}}
	for _, f := range r.run.Faults {
		b := band{X: r.x(f.Start), Width: max(r.x(f.End)-r.x(f.Start), 1), Text: f.Type + ": " + f.Description}
		if b.Width >= labelWidth {
			b.Label = f.Type
		}
		c.Bands = append(c.Bands, b)
	}
	step := time.Second
	for _, s := range []time.Duration{2, 5, 10, 30, 60, 120, 300, 600, 1800, 3600, 6 * 3600, 24 * 3600} {
		if r.run.Length/step > 12 {
			step = s * time.Second
		}
	}
	for t := time.Duration(0); t <= r.run.Length; t += step {
		c.XTicks = append(c.XTicks, tick{r.x(t), Clock(t)})
	}
	return c
}

// latencyChart has a dot for each attempt. Dots that coincide are drawn once, which bounds the page.
func (r *Result) latencyChart() *chart {
	c := r.newChart("Latency")
	for decade, d := 0, lowestLatency; decade <= latencyDecades; decade, d = decade+1, d*10 {
		c.YTicks = append(c.YTicks, tick{y(float64(decade) / latencyDecades), d.String()})
	}
	type dot struct {
		x, y  int
		class string
	}
	drawn, paths := map[dot]bool{}, map[string][]byte{}
	draw := func(call, end time.Duration, class string) {
		height := math.Log10(float64(max(end-call, 1))/float64(lowestLatency)) / latencyDecades
		if d := (dot{r.x(call) &^ 1, y(height) &^ 1, class}); !drawn[d] {
			drawn[d], paths[class] = true, fmt.Appendf(paths[class], "M%d %dh0", d.x, d.y)
		}
	}
	for _, a := range r.run.Attempts {
		draw(a.Call, a.Return, outcomeClasses[a.Outcome])
	}
	for _, op := range r.affected {
		draw(op.Call, op.Return, "wrong")
	}
	for class, path := range paths {
		c.Paths["dots "+class] = string(path)
	}
	return c
}

// throughputChart stacks the attempts per second by outcome, with the errors at the bottom.
func (r *Result) throughputChart() *chart {
	c := r.newChart("Operations and errors per second")
	width := max(r.run.Length/timeBuckets, time.Second/2)
	buckets, most := make([]map[string]float64, r.run.Length/width+1), 1.0
	for i := range buckets {
		buckets[i] = map[string]float64{}
	}
	for _, a := range r.run.Attempts {
		b := buckets[min(int(a.Return/width), len(buckets)-1)]
		b[outcomeClasses[a.Outcome]] += 1 / width.Seconds()
		most = max(most, b["ok"]+b["failed"]+b["unknown"])
	}
	step := math.Pow(10, math.Floor(math.Log10(most)))
	top := math.Ceil(most/step) * step
	for v := 0.0; v <= top; v += step {
		c.YTicks = append(c.YTicks, tick{y(v / top), units.Count(int(v))})
	}
	for i, b := range buckets {
		left, right, sum := r.x(time.Duration(i)*width), r.x(time.Duration(i+1)*width), 0.0
		for _, class := range []string{"unknown", "failed", "ok"} {
			if b[class] > 0 {
				c.Paths["bars "+class] += fmt.Sprintf("M%d %dV%dH%dV%[2]dz", left, y(sum/top), y((sum+b[class])/top),
					right)
			}
			sum += b[class]
		}
	}
	return c
}
