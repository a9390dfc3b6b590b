package apitest

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting/value"
	"github.com/tidelock-raft/tidelock/transport/api"
)

// lines is the smallest API that keeps to a budget, unless it has a flaw. A connection has one
// request, "KIND LENGTH\n" and the argument, and one reply, "OUTCOME\n" and the value.
type lines struct {
	budget  *core.Budget
	flaw    string
	running sync.WaitGroup
}

func (l *lines) Protocol() core.Protocol     { return core.Protocol{} }
func (l *lines) Drain(context.Context) error { l.running.Wait(); return nil }

func (l *lines) Serve(listener net.Listener, s core.Service) error {
	for {
		link, err := listener.Accept()
		if err != nil {
			return nil
		}
		l.running.Go(func() { l.serve(link, s) })
	}
}

func (l *lines) serve(link net.Conn, s core.Service) {
	defer link.Close()
	hold := &core.Hold{Budget: l.budget}
	if l.flaw != "never releases" {
		defer hold.Release()
	}
	reply, err := l.do(link, s, hold)
	outcome := "ok"
	if err != nil {
		outcome = api.OutcomeOf(err).Name
	}
	if l.flaw == "calls every refusal busy" && errors.Is(err, api.ErrReplyTooLarge) {
		outcome = "busy"
	}
	if l.flaw != "waits for ever" {
		_ = link.SetWriteDeadline(time.Now().Add(api.StallTime))
	}
	_, _ = fmt.Fprintln(link, outcome)
	_, _ = link.Write(reply.Result.Value)
}

func (l *lines) do(link net.Conn, s core.Service, hold *core.Hold) (reply core.Reply, err error) {
	var kind core.RequestKind
	var n int
	if _, err := fmt.Fscanln(link, &kind, &n); err != nil {
		return reply, err
	}
	if l.flaw == "refuses small requests" && l.budget.IsShort() {
		return reply, core.ErrBusy
	}
	isLate := l.flaw == "counts a request when it is complete"
	if !isLate && l.flaw != "does not count requests" {
		if err := hold.Take(n, n); err != nil {
			return reply, err
		}
	}
	head := value.AppendString(value.AppendArray(nil, 2), "call")
	data := value.AppendString(head, make([]byte, n))
	if _, err = io.ReadFull(link, data[len(data)-n:]); err == nil && isLate {
		err = hold.Take(n, n)
	}
	if err != nil {
		return reply, err
	}
	ctx := context.Background()
	if l.flaw != "does not count replies" {
		ctx = api.WithHold(ctx, hold)
	}
	return api.Do(ctx, s, core.Request{Kind: kind, Data: data})
}

type linesClient struct{ net.Conn }

func (c linesClient) Send(kind core.RequestKind, argument string) error {
	_, err := fmt.Fprintf(c, "%d %d\n", kind, len(argument))
	for buf := make([]byte, 4096); err == nil && argument != ""; {
		n := copy(buf, argument)
		_, err = c.Write(buf[:n])
		argument = argument[n:]
	}
	return err
}

func (c linesClient) Receive() (outcome string, err error) {
	if _, err = fmt.Fscanln(c, &outcome); err == nil {
		_, err = io.Copy(io.Discard, c)
	}
	return strings.TrimPrefix(outcome, "ok"), err
}

func linesWith(flaw string) Subject {
	return Subject{
		Open:    func(b *core.Budget) (core.Server, error) { return &lines{budget: b, flaw: flaw}, nil },
		Connect: func(link net.Conn) Client { return linesClient{link} },
	}
}

func TestSoundAPIKeepsToTheBudget(t *testing.T) { Budget(t, linesWith("")) }

func TestEachCheckFindsABrokenAPI(t *testing.T) {
	for _, c := range []struct {
		flaw  string
		check func(*trial) error
		want  string
	}{
		{"does not count requests", (*trial).largeRequests, "the heap has grown"},
		{"refuses small requests", (*trial).largeRequests, `a small query got "busy"`},
		{"never releases", (*trial).largeRequests, "after all clients have left"},
		{"counts a request when it is complete", (*trial).partialRequests, "the heap has grown"},
		{"does not count replies", (*trial).unreadQueries, "the heap has grown"},
		{"calls every refusal busy", (*trial).unreadCommands, "64 of 64 commands were carried out"},
		{"waits for ever", (*trial).slowReaders, `still gets "busy"`},
	} {
		err := try(t, linesWith(c.flaw), c.check)
		if err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("an API that %s: got %v, want %q", c.flaw, err, c.want)
		}
	}
}
