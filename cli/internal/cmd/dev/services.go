package dev

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"

	"github.com/tidelock-raft/tidelock/cli/internal/cmd/pending"
	"github.com/tidelock-raft/tidelock/cli/internal/process/devcluster"
	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/scripting/luatest"
	"github.com/tidelock-raft/tidelock/transport/client"
)

// declaredServices returns the services of the script in the files.
func (s *shell) declaredServices() ([]string, error) {
	m, err := scripting.New(s.seen.script, scripting.Config{Readers: 1, Language: s.Language})
	if err != nil {
		return nil, exit.Mark(err, exit.ErrRefused)
	}
	outbox, _ := m.Outbox()
	return outbox.Services, m.Close()
}

// addServices lets the nodes of this process know the services of the script in the files.
func (s *shell) addServices(ctx context.Context) error {
	names, err := s.declaredServices()
	if err != nil || s.IsLive {
		return err
	}
	restarted, err := s.cluster.AddServices(names)
	if !restarted || err != nil {
		return err
	}
	s.printf("the nodes were restarted for a new service")
	return s.refresh(ctx)
}

// loadServices reads the services of the test file, which belongs to the running script.
func (s *shell) loadServices() error {
	if s.IsLive {
		return nil
	}
	s.responders = map[string]devcluster.Responder{}
	defer s.respond()
	if names, err := s.declaredServices(); len(names) == 0 || !s.seen.hasTests {
		return err
	}
	f, err := luatest.NewIn(s.seen.script, s.seen.tests, s.Language)
	if err != nil {
		return fmt.Errorf("no service answers: %w", err)
	}
	services, err := f.Services(rand.NewPCG(rand.Uint64(), 0))
	if err != nil {
		return err
	}
	final := map[string][]int{}
	for _, name := range f.ServiceNames() {
		if statuses := f.Final(name); statuses != nil {
			final[name] = statuses
		}
		s.responders[name] = func(c luatest.Received) luatest.Response {
			response, err := services.Respond(name, c)
			if err != nil {
				s.printf("error: the service %s: %v", name, err)
			}
			return response
		}
	}
	restarted, err := s.cluster.UseFinal(final)
	if restarted && err == nil {
		s.printf("the nodes were restarted for the field final of the test file")
	}
	return err
}

// respond sets the responders that answer the cluster's calls.
func (s *shell) respond() {
	if s.isManual {
		s.cluster.Respond(nil)
	} else {
		s.cluster.Respond(s.responders)
	}
}

func (s *shell) setServices(_ context.Context, args []string) error {
	if len(args) > 0 && !slices.Contains([]string{"on", "off"}, args[0]) {
		return exit.Usagef("usage: services [on|off]")
	}
	if len(args) > 0 {
		s.isManual = args[0] == "off"
		s.respond()
	}
	if s.isManual || len(s.responders) == 0 {
		s.printf(`no service answers; see "calls" and "answer"`)
		return nil
	}
	names := slices.Sorted(maps.Keys(s.responders))
	s.printf("the test file answers for %s", strings.Join(names, ", "))
	return nil
}

func (s *shell) listCalls(ctx context.Context, args []string) error {
	return pending.ListCalls(ctx, s.Options.Options, strings.Join(args, ""))
}

// answer gives a call an answer. Only nodes may answer a pending call, so it holds the call first.
func (s *shell) answer(ctx context.Context, args []string) error {
	status, err := pending.ParseCallStatus(args[1])
	body := strings.Join(args[2:], "")
	switch {
	case err != nil:
		return err
	case len(body) > scripting.MaxAnswer:
		return exit.Usagef("BODY has %d bytes, at most %d are allowed", len(body), scripting.MaxAnswer)
	}
	id, err := s.findCall(ctx, args[0])
	if err = errors.Join(s.mayWrite(), err); err != nil {
		return err
	}
	for _, data := range [][]byte{
		scripting.EncodeHoldCall(id), scripting.EncodeAnswerHeld(id, status, []byte(body)),
	} {
		reply, err := replyTo(ctx, s.Options.Options, client.Request{Data: data})
		s.noteSent(core.RequestCommand, reply.Index)
		if err != nil {
			return err
		}
	}
	s.printf("OK")
	return nil
}

// findCall returns the id of the call that a word names: its id, or a service for the oldest of its
// pending calls, or else of its held ones.
func (s *shell) findCall(ctx context.Context, word string) (string, error) {
	q := scripting.CallsQuery{Service: word, Limit: 1}
	if strings.Contains(word, ":") {
		q = scripting.CallsQuery{IDs: []string{word}}
	}
	for _, q.IsHeld = range []bool{false, true} {
		page, err := exchange(ctx, s.Options.Options,
			client.Request{Kind: core.RequestQuery, Data: scripting.EncodeCallsQuery(q)})
		if err != nil {
			return "", err
		}
		if calls, _, err := scripting.DecodeCalls(page); err != nil {
			return "", err
		} else if len(calls) > 0 {
			return calls[0].ID, nil
		}
	}
	return "", exit.Usagef("there is no outgoing request %.80q, nor a request to a service of that "+
		"name; see calls",
		word)
}
