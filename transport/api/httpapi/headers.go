package httpapi

import (
	"net/http"
	"strings"

	"github.com/tidelock-raft/tidelock/transport/api"
)

// headerUse says what a page of another origin may do with a header.
type headerUse uint8

const (
	pageSends headerUse = 1 << iota // a preflight allows it
	pageReads                       // a response exposes it
	ofBrowser                       // only the browser or a proxy sets or reads it
)

// headers has every header that the API reads or writes, beside those of api.OptionNames. A test
// compares it with the source.
var headers = []struct {
	name string
	use  headerUse
}{
	{"Authorization", pageSends}, {"Accept", pageSends}, {"Content-Type", pageSends | pageReads},
	{"Last-Event-ID", pageSends}, {"If-None-Match", pageSends}, {"Raft-Machine", pageSends},
	{api.KeyName, pageSends}, {"X-Request-Id", pageSends | pageReads},
	{"Raft-Key-Age", pageSends}, {"Raft-Key-Since", pageSends},
	{"Raft-History", pageSends | pageReads}, {"Raft-Continues", pageReads},
	{"Raft-Earlier", pageReads}, {"Raft-Machine-History", pageSends | pageReads},
	{"Raft-Node", pageReads}, {"Raft-Leader", pageReads}, {"Raft-Batches", pageReads},
	{api.TraceName, pageSends},
	{"Tracestate", pageSends}, {"Baggage", pageSends}, // tracing libraries send them with it

	{"Raft-Index", pageReads}, {"Retry-After", pageReads}, {"WWW-Authenticate", pageReads},
	{"Allow", pageReads}, {"ETag", pageReads}, {"Content-Length", pageReads},
	{"Cache-Control", pageReads}, {"Raft-Keeps-Keys", pageReads}, {"Raft-Refused-At", pageReads},

	{"Origin", ofBrowser}, {"Sec-Fetch-Site", ofBrowser}, {"Connection", ofBrowser},
	{"Vary", ofBrowser}, {"X-Content-Type-Options", ofBrowser}, {"X-Accel-Buffering", ofBrowser},
	{"Content-Security-Policy", ofBrowser},
	{"Access-Control-Allow-Origin", ofBrowser}, {"Access-Control-Expose-Headers", ofBrowser},
	{"Access-Control-Allow-Methods", ofBrowser}, {"Access-Control-Allow-Headers", ofBrowser},
	{"Access-Control-Max-Age", ofBrowser}, {"Timing-Allow-Origin", ofBrowser},
	{"X-Prometheus-Scrape-Timeout-Seconds", ofBrowser}, // no page needs it
}

// optionPrefix precedes each of api.OptionNames in its header.
const optionPrefix = "Raft-"

// headersFor lists the headers that have a use.
func headersFor(use headerUse) string {
	var names []string
	for _, h := range headers {
		if h.use&use != 0 {
			names = append(names, h.name)
		}
	}
	if use == pageSends {
		for _, name := range api.OptionNames {
			names = append(names, optionPrefix+name)
		}
	}
	return strings.Join(names, ", ")
}

// share lets the page that has sent a request read the response, if its origin is allowed. It
// reports whether it is.
func (g *guard) share(w http.ResponseWriter, r *http.Request) bool {
	if len(g.origins) == 0 {
		return false
	}
	w.Header().Set("Vary", "Origin")
	origin := r.Header.Get("Origin")
	if origin == "" || !g.allows(origin) {
		return false
	}
	w.Header().Set("Access-Control-Allow-Origin", origin)
	w.Header().Set("Access-Control-Expose-Headers", g.exposed)
	w.Header().Set("Timing-Allow-Origin", origin) // lets a page see whether it has HTTP/2
	return true
}

// answerPreflight answers the request OPTIONS of an allowed origin.
func answerPreflight(w http.ResponseWriter) {
	w.Header().Set("Access-Control-Allow-Methods", "GET, POST, PUT, DELETE")
	w.Header().Set("Access-Control-Allow-Headers", headersFor(pageSends))
	w.Header().Set("Access-Control-Max-Age", "600")
	w.WriteHeader(http.StatusNoContent)
}
