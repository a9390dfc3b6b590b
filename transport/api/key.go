package api

import (
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/session"
	"github.com/tidelock-raft/tidelock/scripting/value/jsonvalue"
	"github.com/tidelock-raft/tidelock/scripting/value/reserved"
	"github.com/tidelock-raft/tidelock/transport/client"
)

// KeyName is the name of the header, and in lower case of the metadata, with the key of a command.
const KeyName = "Idempotency-Key"

// sessionKeyPrefix begins the key by which the packages for Python and JavaScript repeat a command
// of a session. As an idempotency key it would be new, and the command would be applied again.
const sessionKeyPrefix = "tidelock:session:"

// SetKey sets the key to the only value of KeyName. Without values, there is none. The error is an
// ErrMalformed.
func (o *Options) SetKey(values []string) error {
	switch {
	case len(values) == 0:
		return nil
	case len(values) > 1:
		return Malformed("%s is given %d times", KeyName, len(values))
	case values[0] == "" || len(values[0]) > core.MaxKeyLength:
		return Malformed("%s has %d bytes, want 1 to %d", KeyName, len(values[0]), core.MaxKeyLength)
	case strings.HasPrefix(values[0], sessionKeyPrefix):
		return Malformed("the idempotency key was made by the package tidelock for Python or " +
			"JavaScript, and its command may have been applied; repeat the command with that package")
	}
	o.Key = values[0]
	return nil
}

// Do carries out a request with these options, as the function Do does. A command with a key is
// applied once, however often it is sent. Queries change nothing, and their key is ignored.
func (o *Options) Do(
	ctx context.Context, s core.Service, kind core.RequestKind, data []byte,
) (core.Reply, error) {
	r := o.Request(kind, data)
	r.Trace = o.Trace // not in Request, from which streams make queries that clients share
	if o.Key == "" || kind.IsHarmless() {
		return Do(ctx, s, r)
	}
	if kind == core.RequestDirectory {
		var ok bool
		if r.Data, ok = withKey(data, o.Key); ok {
			return Do(ctx, s, r)
		}
	}
	if kind != core.RequestCommand {
		return core.Reply{}, Malformed("%s applies only to commands of the machine", KeyName)
	}
	keyed, err := core.CommandKey{Key: o.Key}.AppendBinary(o.KeyAge.Append(nil))
	if err != nil {
		return core.Reply{}, err
	}
	r.Kind, r.Data = core.RequestKeyed, append(keyed, data...)
	reply, err := Do(ctx, s, r)
	if o.KeyAge != (session.KeyAge{}) && lacksKeyAges(reply, err) {
		return o.doWithoutKeyAge(ctx, s, data)
	}
	if errors.Is(err, &core.Failure{Code: "key_reused"}) { // perhaps by this command, with a wait
		r.Data = slices.Concat(keyed, otherForm(data))
		again, failed := Do(ctx, s, r)
		if name := OutcomeOf(failed).Name; name != reserved.Wait && name != "unknown_command" {
			reply, err = again, failed // else the key has expired meanwhile, and nothing was done
		}
	}
	if errors.Is(err, &core.Failure{Code: "key_reused"}) && !jsonvalue.IsPlain(data) {
		return o.Do(ctx, s, kind, jsonvalue.Plain(data)) // perhaps before the script was upgraded
	}
	var f *core.Failure
	if errors.As(err, &f) && f.Code == "invalid" && reply.Index == 0 { // not from the machine
		err = &core.Failure{Code: "no_keys", Message: "the leader runs an earlier version, which does " +
			"not support idempotency keys"}
	}
	return reply, err
}

// lacksKeyAges reports whether a request was rejected as a group below core.LevelKeyAge rejects
// the age of a key.
func lacksKeyAges(reply core.Reply, err error) bool {
	return errors.Is(err, &core.Failure{Code: session.CodeHeader}) ||
		errors.Is(err, client.ErrInvalid) ||
		errors.Is(err, &core.Failure{Code: "invalid"}) && reply.Index == 0
}

// doWithoutKeyAge checks the age of the key here, for a group that cannot. So it also refuses an
// old key that the group still has. MaxTimeout is within the margin of session.ReliableFor.
func (o Options) doWithoutKeyAge(
	ctx context.Context, s core.Service, command []byte,
) (core.Reply, error) {
	if f := o.KeyAge.Refusal(time.Now().UnixNano()); f != nil {
		return core.Reply{}, f
	}
	o.KeyAge = session.KeyAge{}
	return o.Do(ctx, s, core.RequestCommand, command)
}
