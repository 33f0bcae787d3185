package oracle

import (
	_ "embed" // for the example
	"fmt"
	"math"
	"math/rand/v2"
	"net/http"
	"time"
)

//go:embed example.yaml
var exampleConfig string

// exampleSources serves the documents that example.yaml names. Their prices swing with the time, and differ a little
// from request to request.
func exampleSources() http.Handler {
	mux := http.NewServeMux()
	serve := func(path, contentType, format string, factor float64) {
		mux.HandleFunc("GET "+path, func(w http.ResponseWriter, _ *http.Request) {
			seconds := float64(time.Now().UnixMilli()) / 1000
			level := factor * (1 + 0.02*math.Sin(seconds/30) + 0.0002*rand.Float64())
			w.Header().Set("Content-Type", contentType)
			fmt.Fprintf(w, format+"\n", 2500*level, 60000*level)
		})
	}
	serve("/ticker.json", "application/json",
		`{"state":"open","data":{"ETH-USD":{"last":"%.3f"},"BTC-USD":{"last":"%.1f"}}}`, 1)
	serve("/quotes.csv", "text/csv", "symbol,cents\nETH,%.0f\nBTC,%.0f", 100)
	serve("/liar.json", "application/json", `{"ETH":%.2f,"BTC":%.2f}`, 1.5)
	return mux
}
