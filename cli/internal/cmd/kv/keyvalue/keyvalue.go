// Package keyvalue has what the commands for the default machine share: calls that need its version
// 2, pages of keys, and input files. The machine is scripting/machines/kv.lua.
package keyvalue

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/tidelock-raft/tidelock/cli/internal/connect"
	"github.com/tidelock-raft/tidelock/cli/internal/program"
	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/scripting/value"
	"github.com/tidelock-raft/tidelock/scripting/value/reserved"
	"github.com/tidelock-raft/tidelock/transport/client"
)

// Session makes calls that version 1 of the machine does not have.
type Session struct{ *connect.Session }

// With opens a session, calls do, and reports its error.
func With(o connect.Options, do func(Session) error) error {
	return o.With(func(s *connect.Session) error { return do(Session{s}) })
}

// Do makes a call and returns its result. If the script lacks the function, the failure says what
// to do.
func (s Session) Do(ctx context.Context, c connect.Call) (any, client.Reply, error) {
	return DoFor[any](ctx, s, c)
}

// DoFor is Session.Do with the result decoded into a T.
func DoFor[T any](ctx context.Context, s Session, c connect.Call) (T, client.Reply, error) {
	data, err := s.Encode(ctx, c)
	if err != nil {
		return *new(T), client.Reply{}, err
	}
	result, reply, err := connect.AskFor[T](ctx, s.Session, c.Kind, data)
	if errors.Is(err, value.ErrInvalid) {
		err = Unexpected(c.Name, reply)
	}
	if f, ok := errors.AsType[*core.Failure](err); ok &&
		(f.Code == scripting.UnknownCommand || f.Code == scripting.UnknownQuery) {
		advice := "; this command requires the machine kv"
		if reserved.NeedsNewerKV(f) {
			advice = ", which was added in version 2: run tidelock script push kv"
		}
		err = &core.Failure{Code: f.Code, Message: f.Message + advice}
	}
	return result, reply, err
}

// page is a result of the query list, which has Entries, or of list_keys, which has Keys.
type page[T any] struct {
	Entries *[]T `msgpack:"entries"`
	Keys    *[]T `msgpack:"keys"`
	Next    any  `msgpack:"next"` // nil: it is the last page
}

// Each calls f for all items of the query list or list_keys, with the index that the page reflects.
func Each[T any](
	ctx context.Context, s Session, query, prefix string, f func(item T, index core.Index) error,
) error {
	const pageSize = 5000
	for from, more := any(nil), true; more; more = from != nil {
		p, reply, err := DoFor[page[T]](ctx, s, connect.Query(query, prefix, from, pageSize))
		if err != nil {
			return err
		}
		items := cmp.Or(p.Entries, p.Keys)
		if items == nil {
			return Unexpected(query, reply)
		}
		for _, item := range *items {
			if err := f(item, reply.Index); err != nil {
				return err
			}
		}
		from = p.Next
	}
	return nil
}

// Unexpected returns the error for a result that the machine kv would not give.
func Unexpected(function string, r client.Reply) error {
	result, err := value.ToAny(r.Value)
	if err != nil {
		return fmt.Errorf("decode reply of %s: %w", r.Endpoint, err)
	}
	return fmt.Errorf("%s has returned %.200s, which is not what the machine kv returns", function,
		connect.JSON(result))
}

// Write makes a command that returns a revision, and prints that.
func Write(ctx context.Context, o connect.Options, c connect.Call) error {
	return With(o, func(s Session) error {
		revision, reply, err := s.Do(ctx, c)
		if err != nil {
			return err
		}
		return Print(o, "revision", revision, reply)
	})
}

// Print prints the result of a command as other commands do, but with its name in the text.
func Print(o connect.Options, name string, result any, reply client.Reply) error {
	if !o.JSON {
		result = fmt.Sprintf("OK %s=%s", name, connect.Text(result))
	}
	return o.PrintOutcome(result, reply)
}

// RevisionFlag is the flag --if-revision; see Revision.
func RevisionFlag() cli.Flag {
	return &cli.Uint64Flag{
		Name: "if-revision", DefaultText: "any",
		Usage: "fail with conflict unless the key has this `REVISION`; 0: the key must not exist",
	}
}

// Revision returns the value of RevisionFlag, or nil if it is not set.
func Revision(c *cli.Context) *uint64 {
	if !c.IsSet("if-revision") {
		return nil
	}
	return new(c.Uint64("if-revision"))
}

// TTL returns the flag --ttl in whole milliseconds. The error is exit.ErrUsage.
func TTL(c *cli.Context, least time.Duration) (time.Duration, error) {
	ttl := c.Duration("ttl")
	if ttl < least {
		return 0, exit.Usagef("--ttl must be at least %v, got %v", least, ttl)
	}
	return ttl.Truncate(time.Millisecond), nil
}

// MaxValueBytes is the length of the longest string that a machine stores. Its head has 5 bytes.
const MaxValueBytes = value.MaxLargeSize - 5

// ReadFile returns the content of a file, or of standard input if the path is a hyphen. It refuses
// more than maxBytes. The error is exit.ErrUsage.
func ReadFile(s program.Streams, path string, maxBytes int) ([]byte, error) {
	var input io.Reader
	if path == "-" {
		input = s.Input()
	} else {
		file, err := os.Open(path)
		if err != nil {
			return nil, exit.Mark(err, exit.ErrUsage)
		}
		defer file.Close()
		input = file
	}
	content, err := io.ReadAll(io.LimitReader(input, int64(maxBytes)+1))
	if err == nil && len(content) > maxBytes {
		err = fmt.Errorf("%s is larger than the limit of %d bytes", path, maxBytes)
	}
	if errors.Is(err, context.Canceled) {
		return nil, err
	}
	return content, exit.Mark(err, exit.ErrUsage)
}
