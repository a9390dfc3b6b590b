package webhook

import (
	"hash/maphash"
	"net/http"
	"strings"
	"time"

	"github.com/tidelock-raft/tidelock/core"
)

const (
	// maxApplied is the number of deliveries in each of the two generations of repeats.
	maxApplied = 8192
	// lossTime is the least time between two warnings of a lost delivery.
	lossTime = time.Second
	// doubtTime is lossTime for deliveries that may have been repetitions.
	doubtTime = time.Minute
)

// idSuffixes end the names of the headers in which senders put the id of an event, such as
// X-GitHub-Delivery and X-Shopify-Event-Id. X-Request-Id is absent because proxies add it. Earlier
// ones take precedence.
var idSuffixes = []string{
	"event-id", "event-uuid", "delivery", "delivery-id", "webhook-id", "message-id",
	"notification-id", "idempotency-key", "request-uuid",
}

// repeats tells a repetition from another delivery that the machine takes for one. It compares the
// sender's ids if the hash of the body is the id, and the bodies if Config.IDHeader has the id. It
// knows the latest deliveries that were applied through this node.
type repeats struct {
	seed       maphash.Seed
	newer, old map[uint64]uint64 // hashes: of the sender's id or the body, by that of the Delivery
	lost       warning
	doubtful   warning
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

// RecordApplied notes that a machine has applied a delivery with the headers h.
func (w *Webhook) RecordApplied(d Delivery, h http.Header, body []byte) {
	var hash uint64
	switch header, id := w.ignoredID(h); {
	case header != "":
		hash = maphash.String(w.repeats.seed, id)
	case w.config.IDHeader != "":
		hash = maphash.Bytes(w.repeats.seed, body)
	default:
		return
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.repeats.put(d, hash)
}

// RecordRepeated is RecordResponse for a delivery that a machine has dropped as a repetition. It
// warns if that differs from the one that was applied. Another body counts as a refusal.
func (w *Webhook) RecordRepeated(d Delivery, h http.Header, body []byte) {
	if w.config.IDHeader == "" || !w.recordOtherBody(d, body) {
		w.warnOfOtherID(d, h)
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

// warnOfOtherID warns if the sender has given a dropped delivery another id than the one that was
// applied, or may have.
func (w *Webhook) warnOfOtherID(d Delivery, h http.Header) {
	header, id := w.ignoredID(h)
	if header == "" {
		return
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	r := &w.repeats
	first, isKnown := r.get(d)
	warn := func(message string, count int) {
		w.log.Warn(message+"; set id_header", "webhook", w.name, "machine", d.Machine, "route", d.Route,
			"id_header", header, "id", id[:min(len(id), 64)], "count", count)
	}
	switch now := w.clock.Now(); {
	case !isKnown && r.doubtful.add(now, doubtTime):
		warn("a delivery was dropped as a duplicate because an earlier one had the same body, so an "+
			"event may be lost", r.doubtful.count)
	case isKnown && first != maphash.String(r.seed, id) && r.lost.add(now, lossTime):
		warn("a delivery with another id was dropped as a duplicate because an earlier one had the "+
			"same body, so an event is probably lost", r.lost.count)
	}
}

// ignoredID returns the header with the sender's id, in lower case, and that id. They are empty if
// there is none, or if the webhook does not take the hash of the body as the id.
func (w *Webhook) ignoredID(h http.Header) (header, id string) {
	if w.config.Scheme != schemeBody || w.config.IDHeader != "" {
		return "", ""
	}
	best := len(idSuffixes)
	for name, values := range h {
		for rank, suffix := range idSuffixes[:min(best+1, len(idSuffixes))] {
			if len(name) < len(suffix) || !strings.EqualFold(name[len(name)-len(suffix):], suffix) {
				continue
			}
			if name := strings.ToLower(name); rank < best || name < header {
				best, header, id = rank, name, strings.Join(values, ", ")
			}
			break
		}
	}
	return header, id
}
