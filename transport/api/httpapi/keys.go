package httpapi

import (
	"strconv"

	"github.com/tidelock-raft/tidelock/core/session"
	"github.com/tidelock-raft/tidelock/transport/api"
)

// maxKeySeconds bounds Raft-Key-Age and Raft-Key-Since. A Unix time in milliseconds exceeds it.
const maxKeySeconds = 1 << 36

// readKey reads the idempotency key and its age. The response to a request with a key says how long
// keys are kept.
func (x *exchange) readKey() (err error) {
	header := x.request.Header
	if err := x.options.SetKey(header.Values(api.KeyName)); err != nil {
		return err
	}
	if x.options.Key == "" {
		if header["Raft-Key-Age"] != nil || header["Raft-Key-Since"] != nil {
			return api.Malformed("Raft-Key-Age and Raft-Key-Since need the header %s", api.KeyName)
		}
		return nil
	}
	x.w.Header().Set("Raft-Keeps-Keys", strconv.Itoa(session.KeyTime/1e9))
	age := &x.options.KeyAge
	if age.MS, err = secondsAsMS("Raft-Key-Age", header.Values("Raft-Key-Age")); err != nil {
		return err
	}
	age.Since, err = secondsAsMS("Raft-Key-Since", header.Values("Raft-Key-Since"))
	return err
}

// secondsAsMS converts the only value of a header. It returns zero if there is none.
func secondsAsMS(name string, values []string) (int64, error) {
	switch {
	case len(values) == 0:
		return 0, nil
	case len(values) > 1:
		return 0, api.Malformed("%s is given %d times", name, len(values))
	}
	seconds, err := strconv.ParseUint(values[0], 10, 64)
	if err != nil || seconds > maxKeySeconds {
		return 0, api.Malformed("%s must be a whole number of seconds, got %.40q", name, values[0])
	}
	return int64(seconds) * 1000, nil
}

// stateRefusalTime adds the time at which a key was refused for its age, if err says so.
func (x *exchange) stateRefusalTime(err error) {
	if f := failureOf(err); f != nil {
		if at, ok := session.TimeOfRefusal(f); ok {
			x.w.Header().Set("Raft-Refused-At", strconv.FormatInt(at.Unix(), 10))
		}
	}
}
