package script

import (
	"strings"
	"testing"
	"testing/synctest"

	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/scripting/deploy"
)

func TestPushTriesAllPagesAndWaitsForBuilds(t *testing.T) {
	builds := func(target string, complete bool) any {
		return map[string]any{"builds": []any{map[string]any{"target": target, "complete": complete}}}
	}
	const before = "@trial @trial @prepare @progress @progress"
	for name, c := range map[string]struct {
		flag    string
		last    any // the second answer to @progress
		failure *core.Failure
		calls   string
		code    exit.Code
	}{
		"push":      {"--plan=false", builds("a", true), nil, before + " @push", exit.OK},
		"plan":      {"--plan", builds("a", true), nil, before + " @push(plan) @cancel", exit.OK},
		"cancelled": {"--plan=false", map[string]any{"builds": []any{}}, nil, before, exit.Failed},
		"replaced":  {"--plan=false", builds("b", true), nil, before, exit.Failed},
		"building":  {"--plan", nil, nil, "@trial @trial", exit.Failed},
		"duplicate": {"--plan=false", builds("a", true), &core.Failure{Code: scripting.Duplicate},
			before + " @push @cancel", exit.Refused},
	} {
		t.Run(name, func(t *testing.T) {
			cluster := cluster(map[string]*core.Failure{"@push": c.failure})
			answers, others := map[string][]any{
				"@trial": {map[string]any{"replaces": hash1, "rows": 3, "writes": []any{}, "next": "a:00"},
					map[string]any{"replaces": hash1, "rows": 4, "writes": []any{}, "builds": 1,
						"language": 8, "building": name == "building"}},
				"@prepare": {builds("a", false)}, "@progress": {builds("a", false), c.last},
				"@cancel": {map[string]any{"builds": 1}},
			}, cluster.Answer
			cluster.Answer = func(call string) (any, error) {
				if left := answers[nameOf(call)]; len(left) > 0 {
					answers[nameOf(call)] = left[1:]
					return left[0], nil
				}
				return others(call)
			}
			synctest.Test(t, func(t *testing.T) {
				file := script(t, plainKV)
				got := cluster.Run(t, New, "", "script", "push", file, c.flag)
				if got.Code != c.code || names(cluster) != "@script "+c.calls ||
					name == "push" && !strings.HasPrefix(got.Err, "note: rows are converted in the background;") {
					t.Errorf("got %+v by %s, want %d by %s", got, names(cluster), c.code, c.calls)
				}
			})
		})
	}
}

func TestPushAndRollbackNeedTheServicesOnAllMembers(t *testing.T) {
	file := script(t, plainKV)
	for _, words := range [][]string{{"script", "push", file}, {"script", "rollback"}} {
		for _, has := range []bool{true, false} {
			cluster := cluster(nil)
			node := cluster.Nodes["127.0.0.1:8101"]
			node.Node, node.Groups[0].Members = 1, []core.MemberStatus{{ID: 1, Role: "voter"}}
			node.Services = []core.ServiceStatus{
				{Name: "bank", IsConfigured: true}, {Name: "mail", IsConfigured: has},
			}
			cluster.Nodes["127.0.0.1:8101"] = node
			others := cluster.Answer
			cluster.Answer = func(call string) (any, error) {
				if name := nameOf(call); name != "@trial" {
					return others(call)
				}
				return map[string]any{"replaces": hash1, "language": 8, "services": "bank mail"}, nil
			}
			got := cluster.Run(t, New, "", words...)
			isRefused := got.Code == exit.Refused && strings.HasSuffix(names(cluster), "@trial") &&
				strings.Contains(got.Out+got.Err, "node 1 has no [service.mail]")
			if has && got.Code != exit.OK || !has && !isRefused {
				t.Errorf("%s, configured %v: got %+v by %s", words[1], has, got, names(cluster))
			}
		}
	}
}

func TestPushWaitsForConversions(t *testing.T) {
	t.Setenv("RAFT_TIMEOUT", "10ms") // it limits only the requests
	left := func(conversions ...any) any { return map[string]any{"conversions": conversions} }
	going := map[string]any{"collection": "a", "done": 3, "rows": 7}
	stopped := map[string]any{"collection": "a", "key": "4", "failure": "bad"}
	for code, last := range map[exit.Code]any{exit.OK: left(), exit.Failed: left(going, stopped)} {
		cluster := cluster(nil)
		polls, others := 0, cluster.Answer
		cluster.Answer = func(call string) (any, error) {
			switch nameOf(call) {
			case "@trial":
				return map[string]any{"replaces": hash1, "rows": 7, "writes": []any{}}, nil
			case "@progress":
				if polls++; polls < 70 {
					return left(going), nil
				}
				return last, nil
			}
			return others(call)
		}
		synctest.Test(t, func(t *testing.T) {
			file := script(t, plainKV)
			got := cluster.Run(t, New, "", "script", "push", file, "--wait")
			if got.Code != code || polls != 70 || got.Err != "converting a: 3 of 7 rows (42%)\n" {
				t.Errorf("got %+v after %d polls, want %d", got, polls, code)
			}
		})
	}
}

func TestShowSaysThatACompleteBuildWaits(t *testing.T) {
	for _, isComplete := range []bool{false, true} {
		var out strings.Builder
		printProgress(&out, deploy.Progress{
			Builds: []deploy.Build{{IsComplete: true}, {IsComplete: isComplete}},
		})
		if strings.Contains(out.String(), "waits for its push") != isComplete {
			t.Errorf("complete: %v; got %s", isComplete, &out)
		}
	}
}

func TestPushWaitsForAnEarlierConversion(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newLarge(t)
		got := f.on("t-1", "push", script(t, app(2, scales)))
		f.must(got)
		wantText(t, got.Err, "maps to convert in the background: rows\n", 1)
		wantText(t, got.Err, "the push cannot be rolled back: ", 1)

		f.must(f.on("t-1", "push", script(t, app(3, scales))))
		wantText(t, f.Calls("t-1"), "@progress", 0)
		longer := strings.Replace(scales, "end } } },", `end } },
			{ name = "next", migrate = function() end, rollback = false } },`, 1)
		got = f.on("t-1", "push", script(t, app(4, longer)))
		wantText(t, f.must(got), "version=4", 1)
		wantText(t, f.must(f.on("t-1", "show")), "converting", 0)
	})
}

func TestPushNamesTheRowAtWhichAnEarlierConversionHasStopped(t *testing.T) {
	cluster := cluster(nil)
	others := cluster.Answer
	cluster.Answer = func(call string) (any, error) {
		switch nameOf(call) {
		case "@trial":
			return map[string]any{"replaces": hash1, "waits": []any{"a"}}, nil
		case "@progress":
			stopped := map[string]any{"collection": "a", "key": "4", "failure": "bad"}
			return map[string]any{"conversions": []any{stopped}}, nil
		}
		return others(call)
	}
	got := cluster.Run(t, New, "", "script", "push", script(t, plainKV))
	if got.Code != exit.Failed || names(cluster) != "@script @trial @progress" ||
		!strings.Contains(got.Out, "the conversion of a has stopped at the row 4: bad") {
		t.Errorf("got %+v by %s", got, names(cluster))
	}
}
