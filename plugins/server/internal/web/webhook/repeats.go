package webhook

import (
	"hash/maphash"
	"net/http"
	"time"

	"github.com/tidelock-raft/tidelock/core"
)

const (
	// maxApplied is the number of deliveries in each of the two generations of repeats.
	maxApplied = 8192
	// lossTime is the least time between two warnings of a lost delivery.
	lossTime = time.Second
)

// repeats tells a repetition from another delivery with the same id in Config.IDHeader, by their
// bodies. It knows the latest deliveries that were applied through this node.
type repeats struct {
	seed       maphash.Seed
	newer, old map[uint64]uint64 // hashes: of the body, by that of the Delivery
	lost       warning
}

func (r *repeats) put(d Delivery, hash uint64) {
	if r.newer == nil || len(r.newer) == maxApplied {
		r.newer, r.old = map[uint64]uint64{}, r.newer
	}
	r.newer[maphash.Comparable(r.seed, d)] = hash
}

func (r *repeats) get(d Delivery) (hash uint64, ok bool) {
	key := maphash.Comparable(r.seed, d)
	if hash, ok = r.newer[key]; !ok {
		hash, ok = r.old[key]
	}
	return hash, ok
}

// warning counts events, and limits how often they are logged.
type warning struct {
	count int
	at    core.Instant
}

// add counts an event, and reports whether to log it.
func (w *warning) add(now core.Instant, pause time.Duration) bool {
	if w.count++; w.count > 1 && time.Duration(now-w.at) < pause {
		return false
	}
	w.at = now
	return true
}

// Delivery identifies a delivery as a machine does.
type Delivery struct {
	Machine, Route string
	ID             string // from Verify
}

// RecordApplied notes that a machine has applied a delivery.
func (w *Webhook) RecordApplied(d Delivery, body []byte) {
	if !w.config.hasIDHeader() {
		return
	}
	hash := maphash.Bytes(w.repeats.seed, body)
	w.mu.Lock()
	defer w.mu.Unlock()
	w.repeats.put(d, hash)
}

// RecordRepeated is RecordResponse for a delivery that a machine has dropped as a repetition. It
// warns if that has another body than the one that was applied, which counts as a refusal.
func (w *Webhook) RecordRepeated(d Delivery, body []byte) {
	if !w.config.hasIDHeader() || !w.recordOtherBody(d, body) {
		w.RecordResponse(http.StatusOK, "")
	}
}

// recordOtherBody reports whether the id of a dropped delivery came with another body before. If
// the id was applied through another node, the first body that this node drops stands for that one.
func (w *Webhook) recordOtherBody(d Delivery, body []byte) bool {
	r, hash := &w.repeats, maphash.Bytes(w.repeats.seed, body)
	w.mu.Lock()
	defer w.mu.Unlock()
	if first, isKnown := r.get(d); !isKnown || first == hash {
		r.put(d, hash)
		return false
	}
	now := w.clock.Now()
	w.refused.add(now, "status 200, but dropped: its id_header "+w.config.IDHeader+
		" had the same value for another body", forgetTime)
	if r.lost.add(now, lossTime) {
		w.log.Warn("a delivery with another body was dropped for its equal id; check id_header",
			"webhook", w.name, "machine", d.Machine, "route", d.Route, "id_header", w.config.IDHeader,
			"id", d.ID[:min(len(d.ID), 64)], "count", r.lost.count)
	}
	return true
}
