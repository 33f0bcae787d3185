package playground

import (
	"bytes"
	"compress/gzip"
	"encoding/json"
	"slices"

	"althing/process"
	"althing/trace"
)

// chunkEvents is how many events have their words in one chunk: a browser unpacks one within a frame.
const chunkEvents = 1000

// A packedRun is a Record in the form that run.js reads. The words about events are nine tenths of a run, and a page
// shows those of one event at a time. So they are apart from what is drawn, and unpacked when they are needed.
type packedRun struct {
	Name   string       `json:"name"`
	Header trace.Header `json:"header"`
	Shapes []shape      `json:"shapes"`
	// Rows has three numbers for each event: its shape, the nanoseconds since the event before, and how many events ago
	// its message left, or 0.
	Rows        []byte     `json:"rows"`
	Chunks      [][]byte   `json:"chunks"` // the Lines of each event
	ChunkEvents int        `json:"chunkEvents"`
	Short       *packedRun `json:"short"` // the events that the violation takes; nil: none are known
}

// A shape is what is drawn of an event. Many events have the same.
type shape struct {
	Kind    string        `json:"kind"`
	Node    process.ID    `json:"node"`
	From    process.ID    `json:"from"`
	To      process.ID    `json:"to"`
	Msg     string        `json:"msg"`
	Timer   process.Timer `json:"timer"`
	Commits bool          `json:"commits"`
	Note    string        `json:"note"`
}

// pack returns nil for a nil Record.
func (r *Record) pack() *packedRun {
	if r == nil {
		return nil
	}
	p := &packedRun{Name: r.Name, Header: r.Header, Shapes: []shape{}, Chunks: [][]byte{}, ChunkEvents: chunkEvents}
	known, rows, last := map[shape]int64{}, make([]int64, 0, 3*len(r.Events)), int64(0)
	z, _ := gzip.NewWriterLevel(nil, gzip.BestSpeed) // the level is valid
	for chunk := range slices.Chunk(r.Events, chunkEvents) {
		lines := make([][]string, len(chunk))
		for i := range chunk {
			e := &chunk[i]
			s := shape{e.Kind, e.Node, e.From, e.To, e.Msg, e.Timer, slices.ContainsFunc(e.Effects, commits), e.Note}
			if _, ok := known[s]; !ok {
				known[s], p.Shapes = int64(len(p.Shapes)), append(p.Shapes, s)
			}
			ago := int64(0)
			if e.Sent != 0 && e.Sent < e.Seq {
				ago = int64(e.Seq - e.Sent)
			}
			rows = append(rows, known[s], int64(e.Time)-last, ago)
			lines[i], last = e.Lines, int64(e.Time)
		}
		p.Chunks = append(p.Chunks, zipped(z, lines))
	}
	p.Rows, p.Short = zipped(z, rows), r.short.pack()
	return p
}

func commits(f trace.Effect) bool { return f.Kind == "Commit" || f.Kind == "Answer" }

// zipped returns numbers or strings as compressed JSON. Neither their encoding nor a write to memory can fail.
func zipped(z *gzip.Writer, v any) []byte {
	var b bytes.Buffer
	z.Reset(&b)
	_ = json.NewEncoder(z).Encode(v)
	_ = z.Close()
	return b.Bytes()
}
