package grpcapi

import (
	"google.golang.org/grpc"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/transport/api"
	"github.com/tidelock-raft/tidelock/transport/api/apipb"
)

// Follow streams the answers to a query that differ from the one before.
func (m *machine) Follow(r *apipb.Request, out grpc.ServerStreamingServer[apipb.Answer]) error {
	o, err := m.server.optionsOf(out.Context())
	if err != nil {
		return err
	}
	data, err := encodeCall(r.GetName(), r.GetArgs()...)
	if err != nil {
		return err
	}
	return m.server.streams.Follow(out.Context(), o.Request(core.RequestQuery, data), api.Version{},
		func(a api.Answer) error {
			switch {
			case a.Failure != nil:
				return a.Failure
			case a.Value == nil: // gRPC's pings say that the server is there
				return nil
			}
			answer, err := answerOf(a.Value, a.Version.Index)
			if err != nil {
				return err
			}
			return out.Send(answer)
		})
}

// Watch streams events, or changes of keys.
func (m *machine) Watch(r *apipb.WatchRequest, out grpc.ServerStreamingServer[apipb.Event]) error {
	if _, err := m.server.optionsOf(out.Context()); err != nil {
		return err
	}
	t := api.Topic{Name: r.GetTopic()}
	if r.Keys != nil {
		if t.Name != "" {
			return api.Malformed("topic and keys exclude each other")
		}
		t = api.Topic{Name: r.GetKeys(), Keys: true}
	}
	if r.GetFrom() != "" {
		var err error
		if t.From, err = api.ParsePlace(r.GetFrom()); err != nil {
			return err
		}
	}
	if err := api.Denial(out.Context(), m.server.node.Guard, t.Action()); err != nil {
		return err
	}
	hasBegun, isEarly := false, false
	return m.server.streams.Watch(out.Context(), t, func(e api.Event) (err error) {
		// Clients rely on one message without news at the start, so it is sent before the backlog.
		switch {
		case !hasBegun && e.Kind != api.Alive:
			if err := out.Send(&apipb.Event{Id: t.From.String()}); err != nil {
				return err
			}
			isEarly = true
		case isEarly && e.Kind == api.Alive:
			isEarly = false
			return nil
		}
		hasBegun = true
		event := &apipb.Event{Id: e.Next.String()}
		switch e.Kind {
		case api.Lost:
			event.Lost = &apipb.Lost{From: uint64(e.First), To: uint64(e.Last)}
		case api.Happened:
			if event.Event, err = decode(e.Value); err != nil {
				return err
			}
		}
		return out.Send(event)
	})
}
