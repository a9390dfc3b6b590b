package routes

import (
	"errors"
	"io"
	"net"
	"net/http"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/transport/api"
)

// firstBytes is the first size of the buffer of a body.
const firstBytes = 2 << 10

// readBody reads the rest of the body. Its buffer grows with the bytes that have arrived, not with
// the length that the client claims, and counts in the budget before it is allocated.
func (x *exchange) readBody(limit int) *refusal {
	if err := x.countStream(); err != nil {
		return notServed(err)
	}
	claimed, most := x.request.ContentLength, limit
	if 0 <= claimed && claimed <= int64(limit) {
		most = int(claimed)
	}
	for !x.hasBody && claimed != 0 && claimed <= int64(limit) && len(x.body) <= limit {
		if len(x.body) == cap(x.body) {
			if f := x.growBody(min(max(4*len(x.body), firstBytes), most+1)); f != nil {
				return f
			}
		}
		n, err := x.request.Body.Read(x.body[len(x.body):cap(x.body)])
		x.body, x.hasBody = x.body[:len(x.body)+n], err == io.EOF
		if late, ok := errors.AsType[net.Error](err); ok && late.Timeout() {
			return refuse(stalled, "the body has not arrived in time")
		} else if err != nil && !x.hasBody {
			return refuse(malformed, "the body cannot be read")
		}
	}
	if claimed > int64(limit) || len(x.body) > limit {
		return refuse(tooLarge, "a body has at most %d bytes", limit)
	}
	return nil
}

// growBody gives the buffer a new size. While the budget is short, the client has to be quick.
func (x *exchange) growBody(size int) *refusal {
	if err := x.hold.Buffer(size, size-1); err != nil {
		return notServed(err)
	}
	x.body = append(make([]byte, 0, size), x.body...)
	x.hold.Set(x.hold.Bytes() - len(x.body))
	if x.hold.Budget.IsShort() {
		_ = http.NewResponseController(x.w).SetReadDeadline(hurried(size))
	}
	return nil
}

// hurried returns the deadline for transferring n bytes while the budget is short.
func hurried(n int) time.Time {
	return time.Now().Add(min(api.SlowTime*time.Duration(1+n/core.SmallBytes), api.StallTime))
}
