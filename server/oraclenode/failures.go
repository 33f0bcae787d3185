package oraclenode

import (
	"errors"
	"fmt"
	"net/http"

	"althing/oracle/feeds"
	"althing/server/oraclenode/client"
	"althing/server/oraclenode/fetch"
)

// maxFailures bounds the failing sources in a status, so that readers accept its size.
const maxFailures = 10_000

// failures returns the sources that were of no use in a round.
func failures(c *feeds.Config, results []feeds.Result, responses []fetch.Response) (all []client.Failure) {
	for i := range results {
		for j := range results[i].Answers {
			s := &c.Feeds[i].Sources[j]
			if why := problem(&results[i].Answers[j], &responses[s.Document]); why != "" && len(all) < maxFailures {
				all = append(all, client.Failure{Feed: c.Feeds[i].Name, Source: s.Name, Problem: why})
			}
		}
	}
	return all
}

// problem says what kind of failure an answer is, if any. The status is public, and an error may quote a URL, an
// internal address or a part of the response, so only the log has its text.
func problem(a *feeds.Answer, from *fetch.Response) string {
	switch {
	case a.Err == nil && a.Rejected == "":
		return ""
	case a.Err == nil:
		return "rejected by a filter"
	case errors.Is(a.Err, feeds.ErrStale):
		return "stale"
	case from.Err != nil && from.Status == 0:
		return "no answer"
	case from.Err != nil && from.Status != http.StatusOK:
		return fmt.Sprint("HTTP ", from.Status)
	}
	return "no usable value"
}
