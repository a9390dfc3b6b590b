package httpapi

import (
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/sleep"
	"github.com/tidelock-raft/tidelock/transport/api"
)

// firstBytes is the first size of the buffer for a body, unless the body is known to be shorter.
const firstBytes = 2 << 10

func errLargeBody(limit int) error {
	return fmt.Errorf("%w: a body has at most %d bytes", core.ErrTooLarge, limit)
}

// body reads the whole body, and counts it in the budget.
func (x *exchange) body() ([]byte, error) {
	data, err := x.readBody()
	late, isNet := errors.AsType[net.Error](err)
	switch {
	case err == nil:
		return data, x.control.SetReadDeadline(time.Time{}) // or the context would end by it
	case isNet && late.Timeout():
		x.w.Header().Set("Connection", "close")
		if x.isHurried {
			return nil, api.ErrSlow
		}
		return nil, problem(http.StatusRequestTimeout, "stalled", "no body data arrived for %v",
			api.StallTime)
	case errors.Is(err, core.ErrBusy) || errors.Is(err, core.ErrTooLarge):
		x.hasUnread = true
		return nil, err
	}
	return nil, api.Malformed("read body: %v", err)
}

// readBody reads into a buffer that grows with the bytes that have arrived, not with the length
// that the client claims.
func (x *exchange) readBody() (data []byte, err error) {
	limit := api.MaxBodyBytes
	if x.isShared {
		limit = maxSharedBytes
	}
	claimed, most := x.request.ContentLength, limit
	switch {
	case claimed == 0:
		return nil, nil
	case claimed > int64(limit):
		return nil, errLargeBody(limit)
	case claimed > 0:
		most = int(claimed)
	}
	for due := 0; err == nil && len(data) <= most; {
		if len(data) == cap(data) {
			size := min(max(4*len(data), firstBytes), most+1) // one more, to see the end
			if err := x.hold.Buffer(size, max(size-1, int(claimed))); err != nil {
				return nil, err
			}
			data = append(make([]byte, 0, size), data...)
			x.hold.Set(x.hold.Bytes() - len(data))
		}
		if patience := x.patience(api.StallTime); patience == api.StallTime || len(data) >= due {
			if err := x.control.SetReadDeadline(time.Now().Add(patience)); err != nil {
				return nil, err
			}
			due, x.isHurried = len(data)+partBytes, patience != api.StallTime
		}
		var n int
		n, err = x.request.Body.Read(data[len(data):cap(data)])
		data = data[:len(data)+n]
	}
	switch {
	case len(data) > most:
		return nil, errLargeBody(limit)
	case err == io.EOF:
		return data, nil
	}
	return nil, err
}

// discardBody reads the rest of a body that was refused. Many clients read no answer until they
// have sent it all, and a connection that is closed before is reset.
func (x *exchange) discardBody() {
	if x.request.ProtoMajor > 1 {
		return
	}
	_ = x.control.Flush()
	pause := x.server.pacer.Pause(int(min(max(x.request.ContentLength, 0), api.MaxBodyBytes)))
	_ = sleep.For(x.request.Context(), min(pause, api.StallTime))
	if pause > api.StallTime {
		return // more is refused than can be read
	}
	_ = x.control.SetReadDeadline(time.Now().Add(api.StallTime))
	_, _ = io.CopyN(io.Discard, x.request.Body, 2*api.MaxBodyBytes)
}
