package connect

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"

	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/scripting/value"
	"github.com/tidelock-raft/tidelock/scripting/value/govalue"
	"github.com/tidelock-raft/tidelock/scripting/value/jsonvalue"
	"github.com/tidelock-raft/tidelock/transport/api"
	"github.com/tidelock-raft/tidelock/transport/client"
)

// Call is one command or query of the machine.
type Call struct {
	Kind core.RequestKind
	Name string
	Args []any
}

// Command is a call that goes through the log.
func Command(name string, args ...any) Call { return Call{core.RequestCommand, name, args} }

// Query is a call that only reads.
func Query(name string, args ...any) Call { return Call{core.RequestQuery, name, args} }

// Literals converts words to arguments, as jsonvalue.Exact.Literal does. The error is
// exit.ErrUsage.
func Literals(words []string) ([]any, error) {
	args := make([]any, len(words))
	for i, word := range words {
		data, err := jsonvalue.Exact(0).Literal(nil, []byte(word))
		if err == nil {
			args[i], err = value.ToAny(data)
		} else if number := strings.TrimSpace(word); !strings.ContainsAny(number, `"[{`) {
			if jsonvalue.IsRounded(err) {
				err = fmt.Errorf(`%w: write '"%s"'`, err, number)
			} else { // too large: EncodeCall says so, with the function
				args[i], err = json.Number(number), nil
			}
		}
		if err != nil {
			err = fmt.Errorf("argument %d: %w", i+1, err)
			return nil, exit.Mark(err, exit.ErrUsage)
		}
	}
	return args, nil
}

// Session makes calls over one client.
type Session struct {
	options  Options
	client   Client
	language *uint32 // of the machine; nil: Encode has not needed it yet
}

// Open returns a session; the caller closes it.
func (o Options) Open() (*Session, error) {
	c, err := o.OpenClient()
	if err != nil {
		return nil, err
	}
	return &Session{options: o, client: c}, nil
}

// Close ends the session.
func (s *Session) Close() { _ = s.client.Close() }

// With opens a session, calls do, and reports its error.
func (o Options) With(do func(*Session) error) error {
	s, err := o.Open()
	if err == nil {
		defer s.Close()
		err = do(s)
	}
	if err != nil {
		return o.Report(err, 0)
	}
	return nil
}

// Run opens a session, makes one call and prints its result. It also prints an error, and returns
// it marked by exit.Reported.
func (o Options) Run(ctx context.Context, c Call) error {
	s, err := o.Open()
	if err != nil {
		return o.Report(err, 0)
	}
	defer s.Close()
	if err := s.Call(ctx, c); err != nil {
		return o.Report(err, 0)
	}
	return nil
}

// Resync makes Options.Target replace its state by a snapshot of the leader.
func (s *Session) Resync(ctx context.Context) (client.Reply, error) {
	if err := s.checkReplica(ctx); err != nil {
		return client.Reply{}, err
	}
	return s.client.Do(ctx, client.Request{Kind: core.RequestResync, Target: s.options.Target})
}

// Change changes the membership; with change.Plan it only returns the report.
func (s *Session) Change(
	ctx context.Context, change core.Change,
) (report core.ChangeReport, reply client.Reply, err error) {
	if reply, err = s.administer(ctx, core.RequestChange, change); err != nil {
		return report, reply, err
	}
	if err = json.Unmarshal(reply.Value, &report); err != nil {
		err = fmt.Errorf("decode report of %s: %w", reply.Endpoint, err)
	}
	return report, reply, err
}

// Transfer transfers leadership, and returns the new leader.
func (s *Session) Transfer(
	ctx context.Context, to core.NodeID,
) (core.NodeID, client.Reply, error) {
	reply, err := s.administer(ctx, core.RequestTransfer, core.Transfer{To: to})
	if err != nil {
		return 0, reply, err
	}
	leads, err := core.DecodeTransfer(reply.Value)
	if err != nil {
		err = fmt.Errorf("decode answer of %s: %w", reply.Endpoint, err)
	}
	return leads.To, reply, err
}

func (s *Session) administer(
	ctx context.Context, kind core.RequestKind, request any,
) (client.Reply, error) {
	data, err := json.Marshal(request)
	if err != nil {
		return client.Reply{}, fmt.Errorf("encode request: %w", err)
	}
	return s.client.Do(ctx, client.Request{
		Kind: kind, Data: data, Target: s.options.Target, Local: s.options.Target != "",
	})
}

// Status returns the status of the leader; if no endpoint leads, that of the node with the newest
// term.
func (s *Session) Status(ctx context.Context) (core.NodeStatus, error) {
	best, _, err := s.findLeader(ctx)
	return best, err
}

// Group returns the status of the default group on the node that Status chooses, and its id.
func (s *Session) Group(ctx context.Context) (core.GroupStatus, core.NodeID, error) {
	status, err := s.Status(ctx)
	if err != nil {
		return core.GroupStatus{}, 0, err
	}
	g, err := GroupIn(status)
	if err != nil {
		return g, 0, err
	}
	return g, status.Node, nil
}

// GroupIn returns the default group of a status, or why the node has none.
func GroupIn(s core.NodeStatus) (core.GroupStatus, error) {
	g, ok := s.Group(core.DefaultGroup)
	switch {
	case ok:
		return g, nil
	case s.Discovery != nil:
		return g, exit.Mark(fmt.Errorf("no member answers, only the node at %s: %s", s.Discovery.API,
			s.Unreached), client.ErrUnavailable)
	}
	return g, core.ErrNoGroup
}

// Call makes one call and prints its result. It does not print errors.
func (s *Session) Call(ctx context.Context, c Call) error {
	data, err := s.Encode(ctx, c)
	if err != nil {
		return err
	}
	value, reply, err := s.Ask(ctx, c.Kind, data)
	if err != nil {
		return err
	}
	if c.Kind == core.RequestQuery && !s.options.Applied {
		return s.options.printValue(value)
	}
	if c.Kind == core.RequestCommand && value == nil && !s.options.JSON {
		value = "OK"
	}
	return s.options.PrintOutcome(value, reply)
}

// Encode encodes a call in the form that the machine gets. Only for a call with an empty object, or
// with null in an object, does it ask for the language of the machine.
func (s *Session) Encode(ctx context.Context, c Call) ([]byte, error) {
	data, err := scripting.EncodeCallIn(scripting.NewestLanguage, c.Name, c.Args...)
	if err != nil || jsonvalue.IsPlain(data) {
		return data, exit.Mark(err, exit.ErrUsage)
	}
	if s.language == nil {
		_, reply, err := s.Ask(ctx, core.RequestQuery, api.DescribeQuery())
		if _, isRefused := errors.AsType[*core.Failure](err); err != nil && !isRefused {
			return nil, err
		}
		d, _ := api.DecodeDescription(reply.Value) // empty if the machine has none
		s.language = &d.Language
	}
	return jsonvalue.For(*s.language, data), nil
}

// Ask makes an encoded call and returns its result.
func (s *Session) Ask(
	ctx context.Context, kind core.RequestKind, data []byte,
) (any, client.Reply, error) {
	return AskFor[any](ctx, s, kind, data)
}

// AskFor is Session.Ask with the result decoded into a T, by the rules of package govalue.
func AskFor[T any](
	ctx context.Context, s *Session, kind core.RequestKind, data []byte,
) (result T, _ client.Reply, _ error) {
	do := s.client.Do
	if kind == core.RequestCommand && s.options.Wait > 0 {
		do = s.wait
	}
	reply, err := do(ctx, client.Request{
		Kind: kind, Level: s.options.Level, Data: data,
		AtLeast: s.options.AtLeast, MaxStale: s.options.MaxStale,
		Target: s.options.Target, Local: s.options.Target != "",
	})
	if err != nil {
		return result, reply, err
	}
	if result, err = govalue.Decode[T](reply.Value); err != nil {
		err = fmt.Errorf("decode reply of %s: %w", reply.Endpoint, err)
	}
	return result, reply, err
}
