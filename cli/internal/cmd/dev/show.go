package dev

import (
	"context"
	"fmt"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/cmd/script/eval"
	"github.com/tidelock-raft/tidelock/cli/internal/connect"
	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/quote"
	"github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/scripting/value/reserved"
	"github.com/tidelock-raft/tidelock/transport/client"
)

// maxShown is the number of rows, timers or events that a table shows. JSON has all.
const maxShown = 50

// inspect makes a reserved query.
func (s *shell) inspect(ctx context.Context, name string, args ...any) (any, error) {
	data, err := scripting.EncodeCall(name, args...)
	if err != nil {
		return nil, err
	}
	return send(ctx, s.Options.Options, client.Request{Kind: core.RequestQuery, Data: data})
}

// listOf returns the elements of a decoded list.
func listOf(v any) []any {
	list, _ := v.([]any)
	return list
}

// fieldOf returns a field of a decoded table, or nil.
func fieldOf(v any, name string) any {
	fields, _ := v.(map[string]any)
	return fields[name]
}

// show prints records as a table with a column for each of some fields, or as lines of JSON. A note
// follows the table, unless it is empty.
func (s *shell) show(records []any, note string, fields ...string) error {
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
			cells[i] = quote.Terminal(connect.Text(fieldOf(r, name)))
		}
		fmt.Fprintln(table, strings.Join(cells, "\t"))
	}
	_ = table.Flush() // a strings.Builder does not fail
	s.printf("%s", strings.TrimSuffix(b.String()+note, "\n"))
	return nil
}

// showState lists the collections, or the first rows of one.
func (s *shell) showState(ctx context.Context, args []string) error {
	if len(args) == 0 {
		all, err := s.inspect(ctx, reserved.Collections)
		if err != nil {
			return err
		}
		return s.show(listOf(all), "", "name", "rows")
	}
	fields := []string{"key", "value"}
	for cursor := any(""); cursor != nil; {
		page, err := s.inspect(ctx, reserved.Rows, args[0], strings.Join(args[1:], ""), cursor, maxShown)
		if err != nil {
			return err
		}
		var rows []any
		owners, note := listOf(fieldOf(page, "owners")), ""
		for i, row := range listOf(fieldOf(page, "rows")) {
			pair := append(listOf(row), nil, nil)
			record := map[string]any{"key": pair[0], "value": pair[1]}
			if i < len(owners) {
				record["owner"], fields = owners[i], []string{"owner", "key", "value"}
			}
			rows = append(rows, record)
		}
		if cursor = fieldOf(page, "next"); cursor != nil {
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
		if err := s.showAllTimers(ctx, "held", "held"); err != nil {
			return err
		}
		return s.showAllTimers(ctx, "pending", "timers")
	}
	page, err := s.inspect(ctx, reserved.Timers, maxShown)
	if err != nil {
		return err
	}
	held, _ := fieldOf(page, "held_count").(int64)
	timers, note := append(listOf(fieldOf(page, "held")), listOf(fieldOf(page, "timers"))...), ""
	if count, _ := fieldOf(page, "count").(int64); count+held > int64(len(timers)) {
		note = fmt.Sprintf("these are the first %d of %d timers; tidelock timers list prints all",
			len(timers), count+held)
	}
	for _, k := range listOf(fieldOf(page, "skipped")) {
		note += fmt.Sprintf("\nskipped %v: %v", fieldOf(k, "command"), fieldOf(k, "message"))
	}
	for _, t := range timers {
		due, _ := fieldOf(t, "due").(int64)
		if fields, ok := t.(map[string]any); ok {
			fields["due"] = time.UnixMilli(due).UTC().Format(time.RFC3339)
			fields["in"] = time.UnixMilli(due).Sub(s.now()).Round(time.Second).String()
			if code, isHeld := fields["code"]; isHeld {
				fields["in"] = fmt.Sprint("held: ", code)
			}
		}
	}
	return s.show(timers, strings.TrimSpace(note), "due", "in", "id", "call")
}

// showAllTimers prints in JSON the timers of a kind, which the answers have in a field.
func (s *shell) showAllTimers(ctx context.Context, kind, field string) error {
	for after := any(""); ; {
		page, err := s.inspect(ctx, reserved.Timers, maxShown, kind, after)
		timers := listOf(fieldOf(page, field))
		if err != nil || len(timers) == 0 {
			return err
		}
		if err := s.show(timers, ""); err != nil {
			return err
		}
		after = fieldOf(timers[len(timers)-1], "id")
	}
}

// maxEventPages bounds the search for the newest events, as others may be emitted meanwhile.
const maxEventPages = 100

// showEvents lists the newest events of a topic, or of all.
func (s *shell) showEvents(ctx context.Context, args []string) error {
	var topic any
	if len(args) > 0 {
		topic = args[0]
	}
	var events []any
	next, count := []any{0, 0}, 0
	for range maxEventPages {
		page, err := s.inspect(ctx, reserved.Events, topic, next[0], nil, next[1])
		if err != nil {
			return err
		}
		found := listOf(fieldOf(page, "events"))
		if next = listOf(fieldOf(page, "next")); len(found) == 0 || len(next) != 2 {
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
