package report

import (
	"io"

	"althing/internal/webui"
	"althing/plan"
)

// Page writes a plan as one HTML file.
func Page(to io.Writer, p *plan.Plan) error {
	all := []webui.Section{{Title: "Recommendation", Text: []string{p.Protocol.Description, p.Protocol.Guarantee}}}
	for _, s := range sections(p) {
		card := webui.Section{Title: s.title, Half: true}
		for _, l := range s.lines {
			card.Rows = append(card.Rows, webui.Cells(l.name, l.text))
		}
		all = append(all, card)
	}
	for _, s := range []webui.Section{scenarios(p), {Title: "Alternatives", Half: true, Items: alternatives(p)},
		{Title: "Notes", Half: true, Items: p.Notes}, evidence(p),
		{Title: "Path through the decision table", Items: p.Path}} {
		if len(s.Rows)+len(s.Items) > 0 {
			all = append(all, s)
		}
	}
	return (&webui.Document{Title: "Plan: " + p.Protocol.Name, Sections: all}).Write(to)
}

func scenarios(p *plan.Plan) webui.Section {
	card := webui.Section{Title: "Failure scenarios", Columns: []string{"scenario", "what happens", "recovery"}}
	for i := range p.FailureScenarios {
		s := &p.FailureScenarios[i]
		row := webui.Cells(s.Scenario, s.Behavior, s.Recovery)
		if m := s.Measured; m != nil {
			card.Columns = append(card.Columns[:3], "in the simulator")
			row = append(row, webui.Cell{Text: measured(m), Bad: m.Violation != "" || m.Contradicts != ""})
		}
		card.Rows = append(card.Rows, row)
	}
	return card
}

func evidence(p *plan.Plan) webui.Section {
	card := webui.Section{Title: "Evidence", Columns: []string{"claim", "value", "source"}}
	for i := range p.Evidence {
		e := &p.Evidence[i]
		card.Rows = append(card.Rows, append(webui.Cells(e.Claim, e.Value),
			webui.Cell{Text: rests(e), Code: e.Command, Bad: e.Verdict == plan.Contradicted}))
	}
	return card
}
