package page

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"

	"althing/history"
)

// A drawing has the values for the HTML template.
type drawing struct {
	Title, Word, Class string
	Why                []string
	Shown, All         int
	Of                 string // the only object shown; "" if all are
	Rows               []row
	Bars               []bar
	Marks              []mark
	Ticks              []tick
	Counted            bool // times are numbers of events
	Width, Height      int
	Axis               int // where the times begin
	HasOrder, HasCore  bool
}

type row struct {
	Name string
	Y    int
}

type bar struct {
	ID             int
	X, Y, W, H     int
	Class          string
	Label, Text    string
	TextX, TextY   int
	HasPoint       bool
	PointX, PointY int
	Number         int // in the order, from 1
}

type mark struct {
	X, Y int
	Text string
	At   string
}

// Sizes in pixels.
const (
	rowHeight = 30
	barHeight = 20
	top       = 44 // space for the names of faults
	margin    = 12
	letter    = 7 // approximate width of a letter

	scaleHeight = 18 // of the times below the rows
)

func (p *Page) draw() *drawing {
	shown, of := p.choose()
	d := &drawing{Title: p.Title, Why: p.Why, Shown: len(shown), All: len(p.Bars), Of: of,
		HasOrder: p.Order != nil, HasCore: len(p.Core) > 0, Counted: p.Counted}
	switch p.Verdict {
	case history.OK:
		d.Word, d.Class = "holds", "good"
	case history.Illegal:
		d.Word, d.Class = "violated", "bad"
	default:
		d.Word, d.Class = "unknown", "warn"
	}
	a := p.axis(shown)
	d.Width = 2*margin + a.width()
	ys := map[int]int{}
	for _, i := range shown {
		ys[p.Bars[i].Client] = 0
	}
	for _, c := range slices.Sorted(maps.Keys(ys)) {
		ys[c] = top + len(d.Rows)*rowHeight
		name := fmt.Sprint("client ", c)
		if c < len(p.Clients) {
			name = p.Clients[c]
		}
		d.Rows = append(d.Rows, row{name, ys[c]})
	}
	d.Height = top + len(d.Rows)*rowHeight + margin + scaleHeight
	d.Axis = d.Height - scaleHeight
	d.Ticks = a.ticks(p.Counted)
	for _, i := range shown {
		d.Bars = append(d.Bars, p.bar(i, ys[p.Bars[i].Client], a, d.Width))
	}
	p.points(d.Bars, shown)
	p.mark(d, a)
	return d
}

// choose returns the bars to show, sorted by call, and the object to which they are
// limited, or "": that of the operations that cannot be explained.
func (p *Page) choose() (shown []int32, of string) {
	for i := range p.Bars {
		shown = append(shown, int32(i))
	}
	byCall := func(a, b int32) int { return cmp.Compare(p.Bars[a].Call, p.Bars[b].Call) }
	slices.SortStableFunc(shown, byCall)
	if len(p.Core) == 0 {
		return shown[:min(len(shown), MaxBars)], ""
	}
	of = p.Bars[p.Core[0]].Object
	from, to := p.Bars[p.Core[0]].Call, time.Duration(0)
	inCore := map[int32]bool{}
	for _, i := range p.Core {
		b := &p.Bars[i]
		inCore[i] = true
		if from, to = min(from, b.Call), max(to, b.end(b.Call)); b.Object != of {
			of = ""
		}
	}
	if of != "" {
		shown = slices.DeleteFunc(shown, func(i int32) bool { return p.Bars[i].Object != of })
	}
	if len(shown) <= MaxBars {
		return shown, of
	}
	distance := func(i int32) time.Duration {
		b := &p.Bars[i]
		if inCore[i] {
			return -1
		}
		return max(0, from-b.end(b.Call), b.Call-to)
	}
	slices.SortStableFunc(shown, func(a, b int32) int { return cmp.Compare(distance(a), distance(b)) })
	shown = shown[:MaxBars]
	slices.SortStableFunc(shown, byCall)
	return shown, of
}

// end returns the time when the bar ends; otherwise, if the operation is open.
func (b *Bar) end(otherwise time.Duration) time.Duration {
	if b.Open {
		return otherwise
	}
	return b.Return
}

func (p *Page) bar(i int32, y int, a *axis, width int) bar {
	b := &p.Bars[i]
	x, _ := a.x(b.Call)
	end, _ := a.x(b.end(b.Call))
	if b.Open {
		end = width - margin
	}
	r := bar{ID: int(i), X: x, Y: y, W: max(end-x, 6), H: barHeight, Class: "write", Text: b.Text,
		TextX: x + 5, TextY: y + barHeight - 6, Label: b.Label}
	if b.Reads {
		r.Class = "read"
	}
	if b.Open { // later operations of the same client may overlap it
		r.Class += " open"
		r.H, r.TextY = barHeight/2, y+barHeight/2-1
	}
	if slices.Contains(p.Core, i) {
		r.Class += " core"
	}
	if room := (r.W - 8) / letter; len([]rune(r.Label)) > room {
		r.Label = string([]rune(r.Label)[:max(0, min(room, len([]rune(r.Label))))])
	}
	return r
}

// points sets the points where operations may have taken effect: as early as the
// order of their object allows.
func (p *Page) points(bars []bar, shown []int32) {
	at := make(map[int32]int, len(shown))
	for n, i := range shown {
		at[i] = n
	}
	last, count := map[string]int{}, map[string]int{}
	for _, i := range p.Order {
		object := p.Bars[i].Object
		count[object]++
		n, ok := at[i]
		if !ok {
			continue
		}
		b := &bars[n]
		b.HasPoint, b.Number = true, count[object]
		b.PointX = min(max(b.X+3, last[object]+1), b.X+b.W-3)
		b.PointY = b.Y + b.H
		last[object] = b.PointX
	}
}

func (p *Page) mark(d *drawing, a *axis) {
	free := [2]int{} // end of the last name, in each of two lines
	for _, m := range p.Marks {
		x, ok := a.x(m.Time)
		if !ok {
			continue
		}
		line := 0
		if free[0] > x {
			line = 1
		}
		free[line] = x + letter*len([]rune(m.Text))
		d.Marks = append(d.Marks, mark{x, 14 + 16*line, m.Text, fmt.Sprint(m.Time)})
	}
}
