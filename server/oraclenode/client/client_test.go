package client

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strconv"
	"strings"
	"testing"
	"time"

	"althing/oracle"
	"althing/oracle/feeds"
	"althing/oracle/oracletest"
)

var network = oracletest.New("net")

func reader(t *testing.T, operators ...http.HandlerFunc) *Client {
	config := &feeds.Config{Network: network.Network, Addresses: map[string]feeds.Addresses{}}
	for i, h := range operators {
		s := httptest.NewServer(h)
		t.Cleanup(s.Close)
		config.Addresses[fmt.Sprint("o", i+1)] = feeds.Addresses{API: s.URL}
	}
	c, err := New(config, time.Hour)
	if err != nil {
		t.Fatal(err)
	}
	return c
}

func answers(documents ...*oracle.Document) http.HandlerFunc {
	return func(w http.ResponseWriter, _ *http.Request) { json.NewEncoder(w).Encode(documents) }
}

func TestLyingOperator(t *testing.T) {
	honest, forged := answers(network.Document(network.Report(5, "a=1"))), network.Document(network.Report(9, "a=1"))
	forged.Values[0].Value = "9"
	down := func(w http.ResponseWriter, _ *http.Request) { http.Error(w, `{"error":"a\u001b[2Jb"}`, 500) }
	for name, liar := range map[string]http.HandlerFunc{
		"forges":     answers(forged),
		"replays":    answers(network.Document(network.Report(4, "a=9"))),
		"other feed": answers(network.Document(network.Report(9, "b=9"))),
		"withholds":  answers(),
		"null":       answers(nil),
		"garbage":    func(w http.ResponseWriter, _ *http.Request) { io.WriteString(w, "<") },
		"hangs":      func(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done() },
	} {
		fourth := down // so that the liar's answer is waited for
		if name == "hangs" {
			fourth = honest
		}
		latest, err := reader(t, liar, honest, honest, fourth).Latest(t.Context(), "a")
		if err != nil || len(latest) != 1 || latest["a"].Values[0].Value != "1" {
			t.Errorf("%s: %+v, %v", name, latest["a"], err)
		}
	}
	_, err := reader(t, answers(forged), down).Latest(t.Context())
	if text := fmt.Sprint(err); !strings.Contains(text, "o1: its report is not valid") ||
		strings.Contains(text, "\x1b") {
		t.Errorf("%q", text)
	}
}

func TestManyEmptyItems(t *testing.T) {
	_, err := reader(t, answers(make([]*oracle.Document, 2*maxAnswerItems)...)).Latest(t.Context())
	if !strings.Contains(fmt.Sprint(err), "too large") {
		t.Error(err)
	}
}

// TestHistoryWithGaps: one operator has the even rounds, and another the odd ones.
func TestHistoryWithGaps(t *testing.T) {
	const last = MaxPage + 20
	has := func(parity uint64) http.HandlerFunc {
		return func(w http.ResponseWriter, r *http.Request) {
			before, _ := strconv.ParseUint(r.FormValue("before"), 10, 64)
			var page []*oracle.Document
			for round := min(before-1, last); round > 0; round-- {
				if round%2 == parity {
					page = append(page, network.Document(network.Report(round, "a=1")))
				}
			}
			answers(page...)(w, r)
		}
	}
	all, err := reader(t, has(0), has(1)).History(t.Context(), "a", 1000)
	if err != nil || len(all) != last || all[0].Round != last || all[last-1].Round != 1 {
		t.Errorf("%d reports, %v", len(all), err)
	}
}
