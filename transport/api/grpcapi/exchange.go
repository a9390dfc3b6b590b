package grpcapi

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/url"
	"strings"
	"sync/atomic"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/encoding"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/transport/api"
)

const (
	// maxTextBytes bounds each text of an error: some clients take 8 KiB of trailers.
	maxTextBytes = 1 << 10
	// maxMargin is how long before the client's deadline an outcome is due at most, so that the
	// client hears it.
	maxMargin = 100 * time.Millisecond
)

// statusError is an error that has no row in the table of package api.
type statusError struct {
	code          codes.Code
	name, message string
}

// Error returns the message.
func (e *statusError) Error() string { return e.message }

// exchange is a call with its request and its answers. Only its handler uses it. It is the
// grpc.ServerStream of handlers with generated types.
type exchange struct {
	grpc.ServerStream
	server    *Server
	method    string
	takesMany bool            // the client may send several messages
	ctx       context.Context // carries the client's credentials and hold
	machine   *api.Machine    // the default machine until choose is called
	named     string          // the name for confirm; empty: none was named, or it is confirmed
	call      *admission
	hold      core.Hold
	kind      core.RequestKind // the kind of the last request to the service
	isHurried atomic.Bool      // the next part must arrive within api.SlowTime
}

type exchangeKey struct{}

// Context implements grpc.ServerStream. exchangeOf finds x in the result.
func (x *exchange) Context() context.Context { return context.WithValue(x.ctx, exchangeKey{}, x) }

func exchangeOf(ctx context.Context) *exchange { return ctx.Value(exchangeKey{}).(*exchange) }

// serve runs the handler of a method by the rule of its route, and returns the status.
func (s *Server) serve(
	stream grpc.ServerStream, method string, d *grpc.StreamDesc, handle func(*exchange) error,
) error {
	ctx := stream.Context()
	x := &exchange{
		ServerStream: stream, server: s, method: method, takesMany: d.ClientStreams,
		call: ctx.Value(admissionKey{}).(*admission), hold: core.Hold{Budget: s.node.Budget},
		kind: core.RequestQuery,
	}
	isCounted := x.call.stop()
	if isCounted {
		defer x.call.release()
	}
	defer x.hold.Release()
	x.ctx = api.WithHold(identify(ctx), &x.hold)
	// gRPC would compress the answer to a compressed request, into a buffer that is not counted.
	err := grpc.SetSendCompressor(ctx, encoding.Identity)
	if from := core.CredentialsOf(x.ctx); err == nil && from != nil {
		err = x.chargeTo(from, isCounted)
	}
	if err == nil {
		err = x.guarded(handle)
	}
	if d.ServerStreams && s.ctx.Err() != nil && ctx.Err() == nil {
		err = core.ErrClosed
	}
	if err != nil && errors.Is(err, s.node.Budget.Refusal()) {
		x.rest()
	}
	return x.explain(err)
}

// explain returns the status for an error, and sets the trailers. It may be called from any
// goroutine.
func (x *exchange) explain(err error) error {
	s, ctx, method := x.server, x.ctx, x.method
	if _, isStatus := status.FromError(err); isStatus {
		return err
	}
	code, body := codes.Code(api.OutcomeOf(err).GRPC), api.BodyOf(err)
	if own, ok := err.(*statusError); ok {
		code, body = own.code, api.BodyAs(own.name, err)
	}
	s.node.Log.Debug("request failed", "method", method, "code", code, "err", err)
	trailer := metadata.MD{}
	for name, text := range map[string]string{
		"raft-error": body.Error, "raft-leader": body.Leader, "raft-outcome": body.Outcome,
	} {
		if text != "" {
			trailer.Set(name, printable(shorten(text)))
		}
	}
	if after := core.RetryAfter(err); after > 0 { // gRPC's own retries honour it
		trailer.Set("grpc-retry-pushback-ms", fmt.Sprint(int64((after-1)/time.Millisecond+1)))
	}
	if err := grpc.SetTrailer(ctx, trailer); err != nil {
		s.node.Log.Debug("set trailer", "err", err)
	}
	return status.Error(code, shorten(cmp.Or(body.Message, err.Error())))
}

// shorten bounds a text.
func shorten(text string) string {
	if len(text) > maxTextBytes {
		text = text[:maxTextBytes] + "…"
	}
	return strings.ToValidUTF8(text, "")
}

// printable returns a text as metadata can carry it: in percent-encoding if it is not all ASCII.
func printable(text string) string {
	if strings.ContainsFunc(text, func(r rune) bool { return r < ' ' || r > '~' }) {
		return url.PathEscape(text)
	}
	return text
}

// optionsOf reads what the client says beside its arguments, from the metadata of a call.
func (s *Server) optionsOf(ctx context.Context) (o api.Options, err error) {
	header, _ := metadata.FromIncomingContext(ctx)
	if err := o.SetKey(header.Get(api.KeyName)); err != nil {
		return o, err
	}
	o.SetTrace(header["traceparent"])
	for _, name := range api.OptionNames {
		if err := o.SetOnce(name, header.Get("raft-"+name)); err != nil {
			return o, err
		}
	}
	return o, o.CheckTarget(s.id)
}

// within returns a context for the outcome of a call: it ends after the timeout among the options,
// or else shortly before the deadline that gRPC knows, or else after api.DefaultTimeout.
func within(ctx context.Context, o api.Options) (context.Context, context.CancelFunc) {
	if end, ok := ctx.Deadline(); ok {
		left := time.Until(end)
		left -= min(left/10, maxMargin)
		o.Timeout = min(left, cmp.Or(o.Timeout, api.MaxTimeout))
	}
	return context.WithTimeout(ctx, cmp.Or(o.Timeout, api.DefaultTimeout))
}

// do carries a request out within the client's time.
func (x *exchange) do(kind core.RequestKind, data []byte) (core.Reply, error) {
	s, ctx := x.server, x.ctx
	o, err := s.optionsOf(ctx)
	if err != nil {
		return core.Reply{}, err
	}
	if most := s.node.MaxRequestBytes; most > 0 && len(data) > most {
		return core.Reply{}, fmt.Errorf("%w: the call has %d bytes, at most %d", core.ErrTooLarge,
			len(data), most)
	}
	x.kind = kind
	if o.Wait > 0 && kind == core.RequestCommand {
		if end, ok := ctx.Deadline(); ok { // so that the client hears the outcome
			var cancel context.CancelFunc
			ctx, cancel = context.WithDeadline(ctx, end.Add(-min(time.Until(end)/10, maxMargin)))
			defer cancel()
		}
		return x.machine.Streams.Wait(ctx, o.Waiting(x.machine.Service, data))
	}
	ctx, cancel := within(ctx, o)
	defer cancel()
	return o.Do(ctx, x.machine.Service, kind, data)
}
