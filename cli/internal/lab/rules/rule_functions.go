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

// FunctionsSays is the rule of a Shop.
const FunctionsSays = "The statistics count each call once, and a follower of the lines gets " +
	"each once. cluster why reports a function that keeps crashing and a call that keeps failing, " +
	"but no other."

const (
	// crashStreak is the number of crashes in a row from which a function keeps crashing.
	crashStreak = 5
	// refusedOutcome is the outcome of an attempt that ShopService refuses.
	refusedOutcome = "status 507"
)

// Texts of the findings that a Shop can cause.
const (
	CommandCrashes = "command risky"
	QueryCrashes   = "query peek"
	CallFails      = "to the service " + ShopService + " keeps failing"
)

// readStats compares the counts of commands with what the clients have seen, under any faults.
func (s *Shop) readStats(ctx context.Context, r *rand.Rand) {
	for pause(ctx, r, 2*time.Second) {
		var report scripting.Statistics
		if began := time.Now(); s.report(ctx, r, reserved.Stats, "", &report) == nil {
			s.note(func(*History) { checkCounts(s.judge, s.calls, &report, began) })
		}
	}
}

// checkCounts checks a report that was asked for at a time. It must count the commands from its
// first index on that were answered before, and may count those that were not.
func checkCounts(j *Judge, calls []*shopCall, report *scripting.Statistics, asked time.Time) {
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
				case c.index == 0 || c.index < report.From || c.code != code:
				case c.End.Before(asked):
					least, most = least+1, most+1
				default:
					most++
				}
			}
			j.Holds("counts of commands", least <= got && got <= most,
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
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	nodes := s.period().Nodes
	s.run(1, "later")
	s.run(1, "pay")
	for _, n := range nodes {
		at := s.adminClient(s.name, n)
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
	s.judge.Holds("counts of queries", more("look", "query") == each*len(nodes),
		"%d queries have added %d calls: %+v", each*len(nodes), more("look", "query"), after.Replicas)
	if before.From == after.From {
		s.judge.Holds("counts of timers", more("tick", "timer") == 1, "one timer has added %d calls",
			more("tick", "timer"))
		s.judge.Holds("counts of callbacks", more("paid", "callback") > 0, "an answer has added no call")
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
			s.judge.Holds("cursors", to >= from, "%s follows %s", log.Cursor, cursor)
			for _, l := range log.Lines {
				if l.Index != 0 {
					isRight := entryIn(l.Text) == l.Index && strings.HasPrefix(l.Place, "shop.lua:")
					s.judge.Holds("lines", isRight && !s.lines[l.Index],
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
			s.judge.Holds("commands with a line", s.lines[c.index],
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

// why returns the findings about the functions and calls of the machine, and checks that they are
// true.
func (s *Shop) why(ctx context.Context) (texts []string) {
	began := time.Now()
	out, _ := s.Operate(ctx, "cluster", "why", "--output", "json") // findings give an exit status
	var report diagnose.Report
	_ = json.NewDecoder(strings.NewReader(out)).Decode(&report) // without one, there are no findings
	var isBroken, isStuck bool
	s.note(func(*History) {
		isMeanwhile := func(p Span) bool { return p.End.IsZero() || !p.End.Before(began) }
		isBroken = slices.ContainsFunc(s.broken, isMeanwhile)
		isStuck = slices.ContainsFunc(s.stuck, isMeanwhile)
	})
	for _, f := range report.Findings {
		text := f.Cause + ": " + f.Text + " " + strings.Join(f.Evidence, " ")
		has := func(part string) bool { return strings.Contains(text, part) }
		isOfMachine := slices.Contains(f.Machines, s.name)
		if s.name == core.DefaultMachine {
			isOfMachine = len(f.Machines) == 0
		}
		crashes, fails := has(CommandCrashes) || has(QueryCrashes), has(CallFails)
		isOwn := isOfMachine || crashes || fails
		if !isOwn || f.Cause != "function_crashes" && f.Cause != "call_fails" {
			continue
		}
		isTrue := crashes && isBroken ||
			fails && (isStuck && has(refusedOutcome) || s.wasUnreachable(text))
		s.judge.Holds("findings "+f.Cause, isOfMachine && isTrue, "cluster why says %s, of %v", text,
			f.Machines)
		texts = append(texts, text)
	}
	return texts
}

// wasUnreachable reports whether an attempt got no response, and a node had lost its network.
func (s *Shop) wasUnreachable(outcome string) (was bool) {
	s.note(func(h *History) {
		was = h.ever(Span{h.Start, time.Now()}, func(t Truth) bool {
			return t.count(func(n Node) bool { return n.State == Silent }) > 0
		})
	})
	return was && !strings.Contains(outcome, "status ")
}

// AwaitFinding checks that cluster why has a finding with a text within some time. A call succeeds
// before each report, or the finding would be that the whole service fails.
func (s *Shop) AwaitFinding(when, want string, within time.Duration) {
	for end := time.Now().Add(within); ; {
		s.run(1, "pay")
		time.Sleep(time.Second / 2)
		got := strings.Join(s.why(context.Background()), "\n")
		if has := strings.Contains(got, want); has || time.Now().After(end) {
			s.judge.Holds("findings wanted "+when, has, "%s, cluster why lacks %q: %s", when, want, got)
			return
		}
	}
}

// CheckFindings checks that cluster why has no finding about the machine that is not true.
func (s *Shop) CheckFindings() { s.why(context.Background()) }
