package playground

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"path"
	"reflect"
	"runtime"
	"strings"
	"sync"

	"althing/internal/webui"
	"althing/process"
	"althing/protocol"
	"althing/trace"
)

// maxBody bounds what a page sends, in bytes.
const maxBody = 4 << 20

// A Subject is a protocol of the catalogue, as its own documentation explains it.
type Subject struct {
	Name     string   `json:"name"`
	Paper    string   `json:"paper"`
	About    string   `json:"about"`    // the first paragraph
	Words    string   `json:"words"`    // what its terms mean
	Messages string   `json:"messages"` // who sends which, and when
	Steps    []string `json:"steps"`
	Liars    bool     `json:"liars"` // it tolerates Byzantine replicas
	Store    bool     `json:"store"` // each replica answers by itself

	Replicas int `json:"replicas,omitempty"` // the only size of group that it has; 0: any
}

// About describes a protocol from its doc.go. One from elsewhere has only a name and what its author says.
func About(p process.Protocol) Subject {
	s := Subject{Name: p.Name, Paper: p.Paper, Steps: []string{}, Liars: p.Facts.Faults == process.Byzantine,
		Store: p.Facts.Stores}
	section, source := "", documentation(&p)
	for line := range strings.Lines(string(source)) {
		line, comment := strings.CutPrefix(strings.TrimRight(line, "\n"), "//")
		if !comment {
			break
		}
		line = strings.TrimPrefix(line, " ")
		if name, ok := strings.CutPrefix(line, "# "); ok {
			section = strings.TrimSuffix(name, " of "+p.Name) // a package may have two protocols
			continue
		}
		switch text := strings.TrimSpace(line); section {
		case "":
			s.About += line + "\n"
		case "Words":
			s.Words += strings.TrimPrefix(line, "\t") + "\n"
		case "Messages":
			s.Messages += strings.TrimPrefix(line, "\t") + "\n"
		case "Steps":
			number, rest, ok := strings.Cut(text, ". ")
			switch {
			case ok && number == fmt.Sprint(len(s.Steps)+1):
				s.Steps = append(s.Steps, rest)
			case len(s.Steps) > 0 && strings.HasPrefix(line, "    ") && text != "":
				s.Steps[len(s.Steps)-1] += " " + text
			}
		}
	}
	for _, text := range []*string{&s.About, &s.Words, &s.Messages} {
		*text = strings.TrimSpace(*text)
	}
	return s
}

// documentation returns the doc.go of the package that has one of the functions of a protocol; nil if there is none.
func documentation(p *process.Protocol) []byte {
	for _, f := range []any{p.New, p.Decode} {
		name := path.Base(runtime.FuncForPC(reflect.ValueOf(f).Pointer()).Name()) // such as pbft.Decode
		folder, _, _ := strings.Cut(name, ".")
		if source, err := protocol.Docs.ReadFile(folder + "/doc.go"); err == nil {
			return source
		}
	}
	return nil
}

// A Record is a run that is over.
type Record struct {
	Name   string       `json:"name"` // of the file
	Header trace.Header `json:"header"`
	Events []Event      `json:"events"`

	short *Record // see Shorten
}

// ReadRecord reads a trace.
func ReadRecord(name string, from io.Reader) (*Record, error) {
	t, err := trace.NewReader(from)
	if err != nil {
		return nil, err
	}
	r := &Record{Name: name, Header: t.Header(), Events: []Event{}}
	for {
		e, err := t.Next()
		if errors.Is(err, io.EOF) {
			return r, nil
		}
		if err != nil {
			return nil, err
		}
		r.Events = append(r.Events, Event{e, int(e.Seq), e.Lines()})
	}
}

// Handler serves the page, for protocols to play with; with a record it shows that first.
func Handler(protocols []process.Protocol, r *Record) http.Handler { return handler(protocols, 0, r) }

// FixedHandler is Handler for one protocol that runs only with the given number of replicas.
func FixedHandler(p process.Protocol, replicas int, r *Record) http.Handler {
	return handler([]process.Protocol{p}, replicas, r)
}

func handler(protocols []process.Protocol, replicas int, r *Record) http.Handler {
	mux, packed := http.NewServeMux(), sync.OnceValue(r.pack)
	mux.Handle("GET /", webui.Handler("view.html"))
	mux.HandleFunc("GET /catalog", func(w http.ResponseWriter, _ *http.Request) {
		all := make([]Subject, len(protocols))
		for i, p := range protocols {
			all[i] = About(p)
			all[i].Replicas = replicas
		}
		answer(w, all)
	})
	mux.HandleFunc("GET /record", func(w http.ResponseWriter, _ *http.Request) { answer(w, r) })
	mux.HandleFunc("GET /run", func(w http.ResponseWriter, _ *http.Request) { answer(w, packed()) })
	mux.HandleFunc("POST /play", func(w http.ResponseWriter, q *http.Request) {
		var p Play
		d := json.NewDecoder(http.MaxBytesReader(w, q.Body, maxBody))
		d.DisallowUnknownFields()
		if err := d.Decode(&p); err != nil {
			http.Error(w, "read the play: "+err.Error(), http.StatusBadRequest)
			return
		}
		if replicas != 0 && p.Replicas != replicas {
			http.Error(w, fmt.Sprintf("%d replicas: expected %d", p.Replicas, replicas), http.StatusBadRequest)
			return
		}
		scene, err := Perform(protocols, &p)
		if err != nil {
			http.Error(w, err.Error(), http.StatusBadRequest)
			return
		}
		answer(w, scene)
	})
	return webui.Guard(func() []string { return nil }, mux)
}

func answer(w http.ResponseWriter, v any) {
	w.Header().Set("Content-Type", "application/json")
	_ = json.NewEncoder(w).Encode(v) // whoever asked is gone: nobody to tell
}
