package dev

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/cmd/pending"
	"github.com/tidelock-raft/tidelock/cli/internal/cmd/script/eval"
	"github.com/tidelock-raft/tidelock/cli/internal/connect"
	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/quote"
	"github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/scripting/value/govalue"
	"github.com/tidelock-raft/tidelock/scripting/value/reserved"
	"github.com/tidelock-raft/tidelock/transport/client"
)

// maxShown is the number of rows, timers or events that a table shows. JSON has all.
const maxShown = 50

// lookUp makes a reserved query, and decodes its answer.
func lookUp[T any](ctx context.Context, s *shell, name string, args ...any) (answer T, _ error) {
	data, err := scripting.EncodeCall(name, args...)
	if err != nil {
		return answer, err
	}
	return send[T](ctx, s.Options.Options, client.Request{Kind: core.RequestQuery, Data: data})
}

// record is a row of output, by the names of its columns.
type record = map[string]any

// show prints records as a table with a column for each of some fields, or as lines of JSON. A note
// follows the table, unless it is empty.
func (s *shell) show(records []record, note string, fields ...string) error {
	if s.JSON {
		for _, r := range records {
			if err := connect.PrintValue(s.Out, true, r); err != nil {
				return err
			}
		}
		return nil
	}
	var b strings.Builder
	table := tabwriter.NewWriter(&b, 0, 0, 2, ' ', 0)
	fmt.Fprintln(table, strings.ToUpper(strings.Join(fields, "\t")))
	for _, r := range records {
		cells := make([]string, len(fields))
		for i, name := range fields {
			cells[i] = quote.Terminal(connect.Text(r[name]))
		}
		fmt.Fprintln(table, strings.Join(cells, "\t"))
	}
	_ = table.Flush() // a strings.Builder does not fail
	s.printf("%s", strings.TrimSuffix(b.String()+note, "\n"))
	return nil
}

// rowPage is the answer to reserved.Rows.
type rowPage struct {
	Rows   []struct{ Key, Value any } `msgpack:"rows"`
	Owners []any                      `msgpack:"owners"`
	Next   any                        `msgpack:"next"`
}

// showState lists the collections, or the first rows of one.
func (s *shell) showState(ctx context.Context, args []string) error {
	if len(args) == 0 {
		all, err := lookUp[[]record](ctx, s, reserved.Collections)
		if err != nil {
			return err
		}
		return s.show(all, "", "name", "rows")
	}
	fields := []string{"key", "value"}
	for cursor := any(""); cursor != nil; {
		page, err := lookUp[rowPage](ctx, s, reserved.Rows, args[0], strings.Join(args[1:], ""), cursor,
			maxShown)
		if err != nil {
			return err
		}
		rows, note := make([]record, len(page.Rows)), ""
		for i, row := range page.Rows {
			rows[i] = record{"key": row.Key, "value": row.Value}
			if i < len(page.Owners) {
				rows[i]["owner"], fields = page.Owners[i], []string{"owner", "key", "value"}
			}
		}
		if cursor = page.Next; cursor != nil {
			note = fmt.Sprintf("these are the first %d rows; tidelock export %s prints all", len(rows),
				quote.Shell(args[0]))
		}
		if err := s.show(rows, note, fields...); err != nil || !s.JSON {
			return err
		}
	}
	return nil
}

// eval is script eval. Standard input belongs to the prompt.
func (s *shell) eval(ctx context.Context, args []string) error {
	if args[0] == "-" {
		return exit.Usagef("usage: eval LUA")
	}
	source, err := eval.Source(s.Options.Options, args[0])
	if err != nil {
		return err
	}
	return eval.Run(ctx, s.Options.Options, source, max(s.Timeout, eval.Patience))
}

// showTimers lists the held timers, those that fire next, and the skipped times of schedules.
func (s *shell) showTimers(ctx context.Context, _ []string) error {
	if s.JSON {
		if err := s.showAllTimers(ctx, "held"); err != nil {
			return err
		}
		return s.showAllTimers(ctx, "pending")
	}
	page, err := lookUp[pending.TimerPage](ctx, s, reserved.Timers, maxShown)
	if err != nil {
		return err
	}
	var rows []record
	for i, t := range slices.Concat(page.Held, page.Pending) {
		due := time.UnixMilli(t.Due)
		in := due.Sub(s.now()).Round(time.Second).String()
		if i < len(page.Held) {
			in = "held: " + t.Code
		}
		rows = append(rows,
			record{"due": due.UTC().Format(time.RFC3339), "in": in, "id": t.ID, "call": t.Call})
	}
	note := ""
	if count := page.PendingCount + page.HeldCount; count > len(rows) {
		note = fmt.Sprintf("these are the first %d of %d timers; tidelock timers list prints all",
			len(rows), count)
	}
	for _, k := range page.Skipped {
		note += fmt.Sprintf("\nskipped %s: %s", k.Command, k.Message)
	}
	return s.show(rows, strings.TrimSpace(note), "due", "in", "id", "call")
}

// showAllTimers prints in JSON the timers of a kind, with all fields that the machine gives them.
func (s *shell) showAllTimers(ctx context.Context, kind string) error {
	for after := ""; ; {
		query, _ := scripting.EncodeCall(reserved.Timers, maxShown, kind, after) // a number and strings
		answer, err := exchange(ctx, s.Options.Options,
			client.Request{Kind: core.RequestQuery, Data: query})
		if err != nil {
			return err
		}
		page, err := govalue.Decode[pending.TimerPage](answer)
		found := slices.Concat(page.Held, page.Pending)
		if err != nil || len(found) == 0 {
			return err
		}
		whole, err := govalue.Decode[struct {
			Held    []record `msgpack:"held"`
			Pending []record `msgpack:"timers"`
		}](answer)
		if err = cmp.Or(err, s.show(slices.Concat(whole.Held, whole.Pending), "")); err != nil {
			return err
		}
		after = found[len(found)-1].ID
	}
}

// eventPage is the answer to reserved.Events.
type eventPage struct {
	Events []record `msgpack:"events"`
	Next   []any    `msgpack:"next"`
}

// maxEventPages bounds the search for the newest events, as others may be emitted meanwhile.
const maxEventPages = 100

// showEvents lists the newest events of a topic, or of all.
func (s *shell) showEvents(ctx context.Context, args []string) error {
	var topic any
	if len(args) > 0 {
		topic = args[0]
	}
	var events []record
	next, count := []any{0, 0}, 0
	for range maxEventPages {
		page, err := lookUp[eventPage](ctx, s, reserved.Events, topic, next[0], nil, next[1])
		if err != nil {
			return err
		}
		found := page.Events
		if next = page.Next; len(found) == 0 || len(next) != 2 {
			break
		}
		events, count = append(events, found...), count+len(found)
		if !s.JSON {
			events = events[max(0, len(events)-maxShown):]
		}
	}
	note := ""
	if count > len(events) {
		note = fmt.Sprintf("these are the last %d of %d events; with --output json, all are printed",
			len(events), count)
	}
	return s.show(events, note, "index", "topic", "value")
}

// now returns the time of day of the nodes.
func (s *shell) now() time.Time {
	if s.cluster == nil {
		return time.Now()
	}
	return s.cluster.Now()
}
