package rules

import (
	"context"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/types/known/structpb"

	"github.com/tidelock-raft/tidelock/transport/api/apipb"
)

// grpcLink is a link by gRPC.
type grpcLink struct {
	w       *Workload
	address string

	mu   sync.Mutex
	conn *grpc.ClientConn // nil: none
}

// finalCodes are those of refusals.
var finalCodes = []codes.Code{
	codes.InvalidArgument, codes.NotFound, codes.Unauthenticated, codes.PermissionDenied,
	codes.FailedPrecondition, codes.Unimplemented, codes.ResourceExhausted,
}

func (l *grpcLink) close() {
	l.mu.Lock()
	conn := l.conn
	l.conn = nil
	l.mu.Unlock()
	if conn != nil {
		_ = conn.Close() // fails only if it is closed
	}
}

func (l *grpcLink) machine() (_ apipb.MachineClient, err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.conn == nil {
		l.conn, err = grpc.NewClient("passthrough:///"+l.address, grpc.WithNoProxy(),
			grpc.WithContextDialer(l.w.config.Dial),
			grpc.WithTransportCredentials(insecure.NewCredentials()))
	}
	return apipb.NewMachineClient(l.conn), err
}

// withMetadata adds those values that are not empty.
func withMetadata(ctx context.Context, values map[string]string) context.Context {
	for name, text := range values {
		if text != "" {
			ctx = metadata.AppendToOutgoingContext(ctx, name, text)
		}
	}
	return ctx
}

func (l *grpcLink) call(ctx context.Context, r Request) Reply {
	machine, err := l.machine()
	request := &apipb.Request{Name: r.Function, Machine: r.machine}
	for i := 0; err == nil && i < len(r.Args); i++ {
		request.Args = append(request.Args, new(structpb.Value))
		err = protojson.Unmarshal([]byte(r.Args[i]), request.Args[i])
	}
	if err != nil {
		return Reply{Outcome: Refused, Text: err.Error()}
	}
	method := machine.Call
	if r.IsQuery {
		method = machine.Query
	}
	var trailer metadata.MD
	answer, err := method(withMetadata(ctx, r.headers()), request, grpc.Trailer(&trailer))
	if err == nil {
		return Reply{Outcome: Done, Text: textOf(answer.GetValue().AsInterface())}
	}
	ms, _ := strconv.Atoi(strings.Join(trailer["grpc-retry-pushback-ms"], "")) // zero: none
	refusal := Reply{
		Text: err.Error(), Code: strings.Join(trailer["raft-error"], ""),
		RetryAfter: time.Duration(ms) * time.Millisecond,
	}
	switch code := status.Code(err); {
	case trailer["raft-error"] == nil:
		l.close() // a new connection does not wait for the back-off of this one
	case slices.Contains(finalCodes, code):
		refusal.Outcome = Refused
		return refusal
	case trailer["raft-outcome"] == nil && code != codes.Internal:
		refusal.Outcome = Later
		return refusal
	}
	return Reply{Outcome: Unknown, Text: err.Error()}
}

// streamGRPC is a streamer of events and keys.
func (w *Workload) streamGRPC(ctx context.Context, s subscription, yield func(Message)) error {
	l := grpcLink{w: w, address: s.at.API}
	defer l.close()
	machine, err := l.machine()
	if err != nil {
		return err
	}
	request := &apipb.WatchRequest{Topic: "written", From: s.from}
	if s.subject == Keys {
		request.Topic, request.Keys = "", new("w")
	}
	ctx = withMetadata(ctx, map[string]string{"authorization": bearer(w.config.Users.App)})
	stream, err := machine.Watch(ctx, request)
	for isFirst := true; err == nil; isFirst = false {
		var e *apipb.Event
		if e, err = stream.Recv(); err != nil {
			break
		}
		m := Message{Kind: Alive, ID: e.GetId()}
		switch {
		case e.GetLost() != nil:
			m.Kind = Lost
		case e.GetEvent() != nil:
			m.Kind = News
			m.Record = parseRecord(e.GetEvent().GetStructValue().GetFields()["value"].GetStringValue())
		case isFirst && s.from != "":
			m.Kind = Begun
		}
		yield(m)
	}
	return refusedIf(slices.Contains(finalCodes, status.Code(err)), err)
}
