package routes

import (
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"net/http"
	"strconv"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/session"
	"github.com/tidelock-raft/tidelock/scripting/value"
	"github.com/tidelock-raft/tidelock/scripting/value/reserved"
	"github.com/tidelock-raft/tidelock/transport/api"
)

// An idempotency key names one request: all of it that the script can see, credentials included.
// That request gets the first response again, and any other is refused. Scoping keys by credentials
// would instead run a retry twice whenever a cookie or a token has changed meanwhile.
//
// Package session keeps the keys; see its routes.go.

// minKeyBytes is the length of the shortest key. Visitors have no names, so two who send equal
// requests differ only in their keys. Those must be random, which a counter or a time is not.
const minKeyBytes = 16

// addKey gives a command the idempotency key of the request.
func (x *exchange) addKey(r *core.Request) *refusal {
	var o api.Options
	if err := o.SetKeyAndAge(x.request.Header); err != nil {
		return refuse(malformed, "%v", err)
	}
	if len(o.Key) < minKeyBytes {
		return refuse(malformed, "%s has %d bytes, want at least %d; send a random one, such as a UUID",
			api.KeyName, len(o.Key), minKeyBytes)
	}
	key := core.CommandKey{User: hashOf(requestIn(r.Data)), Key: hashOf([]byte(o.Key))}
	head, _ := key.AppendBinary(o.KeyAge.Append(nil)) // the lengths of hashes are valid
	r.Kind, r.Data = core.RequestKeyed, append(head, r.Data...)
	return nil
}

func hashOf(data []byte) string {
	sum := sha256.Sum256(data)
	return hex.EncodeToString(sum[:16])
}

// requestIn returns the last argument of a reserved.Route.
func requestIn(call []byte) []byte {
	r := value.NewReader(call)
	for range 6 { // the head of the list, the name, and four strings
		_, _ = r.Next() // the node has encoded them
	}
	return call[r.Pos():]
}

// keyRefusal returns the refusal for an error that is due to a key, or nil. The messages of such
// errors describe the cluster, so they are replaced.
func (x *exchange) keyRefusal(err error) *refusal {
	f, ok := errors.AsType[*core.Failure](err)
	if !ok {
		return nil
	}
	switch f.Code {
	case session.CodeKeyReused:
		return refuse(keyReused, "the idempotency key was first used with another request, or with "+
			"other credentials; that request may have been carried out")
	case session.CodeKeyForgotten:
		if at, ok := session.TimeOfRefusal(f); ok {
			x.w.Header().Set("Raft-Refused-At", strconv.FormatInt(at.Unix(), 10))
		}
		return refuse(keyForgotten, "keys are kept for an hour, so an earlier attempt may have been "+
			"carried out")
	case session.CodeKeysFull, session.CodeReply:
		return refusalOf(err)
	}
	return nil
}

// stateKeyTime tells a client that has sent a key how long a repetition is safe.
func (x *exchange) stateKeyTime(h http.Header) {
	switch {
	case x.request.Header[api.KeyName] == nil:
	case x.hook != nil:
		h.Set("Raft-Keeps-Keys", strconv.Itoa(reserved.DeliverySeconds))
	case x.route != nil && x.route.TakesKeys():
		h.Set("Raft-Keeps-Keys", strconv.Itoa(session.KeyTime/1e9))
	}
}
