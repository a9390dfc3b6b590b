package dev

import (
	"context"
	"encoding/json"
	"strings"

	"github.com/tidelock-raft/tidelock/cli/internal/connect"
	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/quote"
	"github.com/tidelock-raft/tidelock/scripting/value/reserved"
)

// sendRequest is the command request METHOD PATH [NAME=VALUE…]. The request counts as signed.
func (s *shell) sendRequest(ctx context.Context, args []string) error {
	r, err := requestOf(args[2:])
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, s.Timeout)
	defer cancel()
	table, err := reserved.DecodeRoutes(s.cluster.Do(ctx, core.RequestQuery, reserved.EncodeRoutes()))
	if err != nil {
		return err
	}
	path, query, _ := strings.Cut(args[1], "?")
	m, allow, ok := table.Match(strings.ToUpper(args[0]), path)
	kind := core.RequestQuery
	switch r.Query = query; {
	case !ok && allow == "":
		return exit.Usagef("no route has the path %.80q; help lists the routes", path)
	case !ok:
		return exit.Usagef("the routes of this path have the methods %s", allow)
	case m.Webhook != "" && r.Delivery == "":
		return exit.Usagef("%s has a webhook; add the id of the delivery, as in id=evt_1", m.Pattern)
	case m.TakesKeys() && r.Header("idempotency-key") != "":
		return exit.Usagef("only the port for routes takes an idempotency key; send the request there")
	case !m.IsQuery():
		if kind, err = core.RequestCommand, s.mayWrite(); err != nil {
			return err
		}
	}
	reply, failure := s.cluster.Send(ctx, kind, m.Encode(r))
	s.noteSent(kind, reply.Index)
	response, err := reserved.DecodeResponse(reply.Result.Value, failure)
	if err != nil {
		return err
	}
	if err := s.printResponse(response); err != nil || response.Status != 500 {
		return err
	}
	return failure // whose message the response leaves out
}

// requestOf reads the words body=TEXT, id=ID and HEADER=VALUE.
func requestOf(words []string) (r reserved.RouteRequest, _ error) {
	fields := map[string]string{}
	for _, word := range words {
		name, text, ok := strings.Cut(word, "=")
		if !ok || !reserved.IsHeaderName(name) {
			return r, exit.Usagef("want body=TEXT, id=ID or HEADER=VALUE, got %.40q", word)
		}
		fields[strings.ToLower(name)] = text
	}
	r.Body, r.Delivery = []byte(fields["body"]), fields["id"]
	if fields["content-type"] == "" && json.Valid(r.Body) {
		fields["content-type"] = "application/json"
	}
	r.Header = func(name string) string { return fields[name] }
	return r, nil
}

func (s *shell) printResponse(r reserved.RouteResponse) error {
	switch {
	case s.JSON:
		return connect.PrintJSON(s.Out, map[string]any{
			"status": r.Status, "headers": r.Headers, "body": string(r.Body), "repeated": r.IsRepeated,
		})
	case r.IsRepeated:
		s.printf("%d, a repeated delivery", r.Status)
		return nil
	}
	s.printf("%d", r.Status)
	for _, h := range r.Headers {
		if h[1] != "no-store" && h[1] != "nosniff" { // the defaults
			s.printf("%s: %s", h[0], quote.Terminal(h[1]))
		}
	}
	for line := range strings.Lines(string(r.Body)) {
		s.printf("%s", quote.Terminal(strings.TrimRight(line, "\r\n")))
	}
	return nil
}
