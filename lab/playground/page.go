package playground

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io/fs"
	"regexp"
	"strings"

	"althing/internal/webui"
	"althing/process"
)

// scripts are the modules of the page, each after those that it needs.
var scripts = []string{"dom.js", "lanes.js", "run.js", "view.js"}

var (
	imports = regexp.MustCompile(`(?m)^import .*\n`)
	exports = regexp.MustCompile(`(?m)^export `)
)

// Page returns one HTML file with the run, and all that shows it. It explains the run's protocol if that is among
// protocols.
func (r *Record) Page(protocols []process.Protocol) ([]byte, error) {
	subjects := []Subject{}
	for _, p := range protocols {
		if p.Name == r.Header.Protocol {
			subjects = append(subjects, About(p))
		}
	}
	// In JSON, "<" comes within strings alone, and is escaped there: no text can end the element.
	data, err := json.Marshal(map[string]any{"record": r.pack(), "catalog": subjects})
	if err != nil {
		return nil, fmt.Errorf("write the run: %w", err)
	}
	read := func(name string) string {
		b, missing := fs.ReadFile(webui.Files, name)
		if missing != nil {
			err = missing
		}
		return string(b)
	}
	var all strings.Builder
	for _, name := range scripts {
		all.WriteString(exports.ReplaceAllString(imports.ReplaceAllString(read(name), ""), ""))
	}
	page := strings.NewReplacer(
		`<link rel="icon" href="icon.svg">`, `<link rel="icon" href="data:,">`,
		`<link rel="stylesheet" href="style.css">`, "<style>"+read("style.css")+read("view.css")+"</style>",
		`<link rel="stylesheet" href="view.css">`, "",
		`<script type="module" src="view.js"></script>`,
		`<script type="application/json" id="record">`+string(data)+"</script>\n<script "+
			"type=\"module\">"+all.String()+"</script>",
	).Replace(read("view.html"))
	return bytes.TrimSpace([]byte(page)), err
}
