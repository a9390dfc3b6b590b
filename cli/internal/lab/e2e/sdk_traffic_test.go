//go:build sdk

package e2e

import (
	"bytes"
	"net/http"
	"sync/atomic"
	"testing"
)

// traffic counts what passes some proxies. It misses an answer that spans two writes.
type traffic struct {
	shared                 atomic.Int64 // requests
	results, sharedResults atomic.Int64
	expired, forbidden     atomic.Int64 // answers

	needsAuthorization atomic.Bool     // the proxies answer 401 to a request without that header
	turnedAway         []*atomic.Int64 // for each proxy, the shared requests among those
}

// proxy returns the URL of a new proxy, which counts the requests and answers of a handler.
func (tr *traffic) proxy(t *testing.T, next func(http.ResponseWriter, heldRequest)) string {
	turnedAway := new(atomic.Int64)
	tr.turnedAway = append(tr.turnedAway, turnedAway)
	return startProxy(t, func(w http.ResponseWriter, r heldRequest) {
		if tr.needsAuthorization.Load() && r.Header.Get("Authorization") == "" {
			if r.isShared() {
				turnedAway.Add(1)
			}
			http.Error(w, "<h1>401 Authorization Required</h1>", http.StatusUnauthorized)
			return
		}
		if r.isShared() {
			tr.shared.Add(1)
		}
		next(countingWriter{w, tr, r.isShared()}, r)
	})
}

// refusals returns how many shared requests each proxy has turned away.
func (tr *traffic) refusals() (counts []int64) {
	for _, n := range tr.turnedAway {
		counts = append(counts, n.Load())
	}
	return counts
}

// countingWriter counts the answers in a response.
type countingWriter struct {
	http.ResponseWriter
	traffic  *traffic
	isShared bool
}

func (w countingWriter) Write(b []byte) (int, error) {
	count := func(text string) int64 { return int64(bytes.Count(b, []byte(text))) }
	results := count(`"value":`)
	w.traffic.results.Add(results)
	if w.isShared {
		w.traffic.sharedResults.Add(results)
	}
	w.traffic.expired.Add(count("the token has expired"))
	w.traffic.forbidden.Add(count(`"error":"forbidden"`))
	return w.ResponseWriter.Write(b)
}

// Unwrap lets a proxy flush each line.
func (w countingWriter) Unwrap() http.ResponseWriter { return w.ResponseWriter }
