package rules

import (
	"context"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/scripting/value/reserved"
	"github.com/tidelock-raft/tidelock/transport/api/diagnose"
	native "github.com/tidelock-raft/tidelock/transport/client"
)

const functionsRule = "The statistics count each call once, and a follower of the lines gets " +
	"each once. cluster why reports a function that keeps crashing and a call that keeps failing, " +
	"but no other."

// crashStreak is the number of crashes in a row from which a function keeps crashing.
const crashStreak = 5

// readStats compares the counts of commands with what the clients have seen, under any faults.
func (s *Shop) readStats(ctx context.Context, r *rand.Rand) {
	for pause(ctx, r, 2*time.Second) {
		var report scripting.Statistics
		if began := time.Now(); s.report(ctx, r, reserved.Stats, "", &report) == nil {
			s.note(func(*History) { checkCounts(&s.verdict, s.calls, &report, began) })
		}
	}
}

// checkCounts checks a report that was asked for at a time. It must count the commands from its
// first index on that were answered before, and may count those that were not.
func checkCounts(v *Verdict, calls []*shopCall, report *scripting.Statistics, asked time.Time) {
	for _, name := range []string{"sell", "refuse", "risky"} {
		f := functionIn(report, name, "command")
		for code, got := range map[string]uint64{
			"": f.Calls - f.Refusals - f.Crashes, "sold_out": f.Codes["sold_out"], "error": f.Crashes,
		} {
			var least, most uint64
			for _, c := range calls {
				switch {
				case c.function != name:
				case c.End.IsZero():
					most++
				case c.index < report.From || c.code != code:
				case c.End.Before(asked):
					least, most = least+1, most+1
				default:
					most++
				}
			}
			v.judge("counts of commands", least <= got && got <= most, time.Now(),
				"node %d counts %d calls of %s with the code %q from index %d on, want %d to %d",
				report.Node, got, name, code, report.From, least, most)
		}
	}
}

func functionIn(report *scripting.Statistics, name, kind string) scripting.FunctionStatistics {
	for _, f := range report.Functions {
		if f.Name == name && string(f.Kind) == kind {
			return f
		}
	}
	return scripting.FunctionStatistics{}
}

// CheckQueries sends queries to all nodes, and sets a timer. Each must add one to its count.
// Queries that crash are among them, so that the function keeps crashing on some node.
func (s *Shop) CheckQueries() error {
	const each = crashStreak
	var before, after scripting.Statistics
	if err := s.operate(&before, "script", "stats"); err != nil {
		return err
	}
	ctx, nodes := context.Background(), s.period().Nodes
	c := s.connect(nodes...)
	defer c.Close()
	s.command(ctx, c, "later")
	s.command(ctx, c, "pay", "usual")
	for _, n := range nodes {
		at := s.connect(n)
		for _, function := range slices.Repeat([]string{"look", "peek"}, each) {
			data, _ := scripting.EncodeCall(function)
			_, _ = at.Do(ctx, native.Request{ // the counts show an error
				Kind: core.RequestQuery, Level: core.Stale, Data: data,
			})
		}
		_ = at.Close()
	}
	time.Sleep(time.Second) // for the timer
	if err := s.operate(&after, "script", "stats"); err != nil {
		return err
	}
	more := func(name, kind string) int {
		return int(functionIn(&after, name, kind).Calls - functionIn(&before, name, kind).Calls)
	}
	s.judge("counts of queries", more("look", "query") == each*len(nodes),
		"%d queries have added %d calls: %+v", each*len(nodes), more("look", "query"), after.Replicas)
	if before.From == after.From {
		s.judge("counts of timers", more("tick", "timer") == 1, "one timer has added %d calls",
			more("tick", "timer"))
		s.judge("counts of callbacks", more("paid", "callback") > 0, "an answer has added no call")
	}
	return nil
}

// readLines follows the lines, through another node each time.
func (s *Shop) readLines(ctx context.Context, r *rand.Rand) {
	for cursor := ""; pause(ctx, r, time.Second); {
		var log scripting.Lines
		if s.report(ctx, r, reserved.Logs, cursor, &log) != nil {
			continue
		}
		from, to := indexIn(cursor), indexIn(log.Cursor)
		s.note(func(*History) {
			s.verdict.judge("cursors", to >= from, time.Now(), "%s follows %s",
				log.Cursor, cursor)
			for _, l := range log.Lines {
				if l.Index != 0 {
					isRight := entryIn(l.Text) == l.Index && strings.HasPrefix(l.Place, "shop.lua:")
					s.verdict.judge("lines", isRight && !s.lines[l.Index], time.Now(),
						"the line %+v is wrong, or has come before", l)
					s.lines[l.Index] = true
				}
			}
			if cursor != "" && !log.IsLost {
				s.read = append(s.read, [2]core.Index{from, to})
			}
		})
		cursor = log.Cursor
	}
}

// indexIn returns the last entry that a cursor has passed, which is its second number.
func indexIn(cursor string) core.Index {
	var history, index uint64
	_, _ = fmt.Sscanf(cursor, "%d.%d", &history, &index) // the first cursor is empty
	return core.Index(index)
}

// checkLines checks that no line of a command is missing without notice.
func (s *Shop) checkLines() {
	for _, c := range s.calls {
		isRead := func(r [2]core.Index) bool { return r[0] < c.index && c.index <= r[1] }
		if (c.function == "sell" || c.code == "error") && slices.ContainsFunc(s.read, isRead) {
			s.verdict.judge("commands with a line", s.lines[c.index], c.End,
				"the line of %s at index %d is missing", c.function, c.index)
		}
	}
}

// readFindings checks that findings are true, under any faults.
func (s *Shop) readFindings(ctx context.Context, r *rand.Rand) {
	for pause(ctx, r, 4*time.Second) {
		s.why(ctx)
	}
}

// why returns the findings about functions and calls, and checks that they are true.
func (s *Shop) why(ctx context.Context) (texts []string) {
	began := time.Now()
	out, _ := s.Operate(ctx, "cluster", "why", "--output", "json") // findings give an exit status
	var report diagnose.Report
	_ = json.NewDecoder(strings.NewReader(out)).Decode(&report) // without one, there are no findings
	isMeanwhile := func(p Span) bool { return p.End.IsZero() || !p.End.Before(began) }
	for _, f := range report.Findings {
		text := f.Cause + ": " + f.Text + " " + strings.Join(f.Evidence, " ")
		var isTrue bool
		s.note(func(*History) {
			if f.Cause == "function_crashes" {
				isTrue = slices.ContainsFunc(s.broken, isMeanwhile) &&
					(strings.Contains(text, "command risky") || strings.Contains(text, "query peek"))
			} else {
				isTrue = slices.ContainsFunc(s.stuck, isMeanwhile) && strings.Contains(text, "507")
			}
		})
		if f.Cause == "function_crashes" || f.Cause == "call_fails" {
			isTrue = isTrue && (s.name == core.DefaultMachine) != slices.Contains(f.Machines, s.name)
			s.judge("findings "+f.Cause, isTrue, "cluster why says %s", text)
		}
		texts = append(texts, text)
	}
	return texts
}

// CheckFindings checks that cluster why has findings with these texts.
func (s *Shop) CheckFindings(when string, want ...string) {
	got := strings.Join(s.why(context.Background()), "\n")
	for _, text := range want {
		s.judge("findings wanted "+when, strings.Contains(got, text), "%s, cluster why lacks %q: %s",
			when, text, got)
	}
	if len(want) == 0 {
		s.judge("reports "+when, !strings.Contains(got, "function_crashes") &&
			!strings.Contains(got, "call_fails"), "%s, cluster why says %s", when, got)
	}
}
