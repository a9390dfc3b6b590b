package api

import (
	"strconv"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/quote"
)

// TraceName is the name of the header, and in lower case of the metadata, with the client's trace.
const TraceName = "Traceparent"

// traceparent matches version, trace id in halves, span id, flags, and what later versions add.
var traceparent = quote.Pattern(
	`^([0-9a-f]{2})-([0-9a-f]{16})([0-9a-f]{16})-([0-9a-f]{16})-([0-9a-f]{2})(-|$)`)

// SetTrace sets the trace to the only value of TraceName. It ignores an invalid one, as W3C Trace
// Context demands.
func (o *Options) SetTrace(values []string) {
	if len(values) != 1 {
		return
	}
	parts := traceparent().FindStringSubmatch(values[0])
	if parts == nil || parts[1] == "ff" || parts[1] == "00" && parts[6] != "" {
		return
	}
	var n [4]uint64
	for i := range n {
		n[i], _ = strconv.ParseUint(parts[2+i], 16, 64) // the pattern has checked it
	}
	if n[0]|n[1] != 0 && n[2] != 0 {
		o.Trace = &core.Trace{High: n[0], Low: n[1], Span: n[2], Sampled: n[3]&1 != 0}
	}
}
