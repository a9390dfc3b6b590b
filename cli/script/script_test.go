package script

import (
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/cli/internal/connecttest"
	"github.com/tidelock-raft/tidelock/cli/internal/exit"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting"
)

const hash1 = "0101010101010101010101010101010101010101010101010101010101010101"

// cluster returns a mock of a cluster that runs version 1 of a script and accepts version 2. fail
// has the failures to return, by call. If earlier is set, the nodes do not support the newest
// version of the language.
func cluster(fail map[string]*core.Failure, earlier bool) *connecttest.Cluster {
	groups := []core.GroupStatus{{Group: core.DefaultGroup, Leader: 1, Placed: !earlier}}
	if !earlier {
		groups[0].FeatureLevel = core.NewestFeatureLevel()
	}
	installed := map[string]any{"name": "kv", "version": 2, "hash": "22ff", "index": 9}
	nodes := map[string]core.NodeStatus{"127.0.0.1:8101": {Groups: groups}}
	return &connecttest.Cluster{Nodes: nodes, Answer: func(call string) (any, error) {
		name := nameOf(call)
		if failure := fail[name]; failure != nil {
			return nil, failure
		}
		switch name {
		case "@script":
			return map[string]any{
				"name": "kv", "version": 1, "hash": hash1, "index": 2, "language": 1,
				"source": "return {}\n", "history": []any{
					map[string]any{"version": 0, "hash": "00ee", "index": 1},
				},
			}, nil
		case "@rehearse", "@push(plan)", "@upgrade(plan)":
			return map[string]any{
				"name": "kv", "version": 2, "hash": "22ff", "index": 8, "from": 1, "replaces": hash1,
				"steps": 12, "memory": 345, "before": map[string]any{"kv": 3, "old": 1},
				"after": map[string]any{"kv": 3, "n": 1}, "hidden": map[string]any{"old": 1},
			}, nil
		case "@losses":
			return map[string]any{"warnings": []any{}}, nil
		case "@trial":
			return map[string]any{"replaces": hash1, "language": 8}, nil
		case "@push", "@rollback", "@upgrade":
			return installed, nil
		case "change", "directory": // only planned or listed
			return json.RawMessage("{}"), nil
		}
		return nil, fmt.Errorf("unexpected call %s", call)
	}}
}

func script(t *testing.T, text string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "next.lua")
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

// The calls of a plan and of a rollback.
const planCalls, rollbackCalls = "@script @trial @push(plan)", "@script @script @rollback"

func TestScriptCommands(t *testing.T) {
	good, bad := script(t, string(scripting.Default().Text)), script(t, "return {\n")
	const (
		ok     = "OK version=2 hash=22ff index=9\n"
		report = "OK kv from=1 version=2 hash=22ff steps=12 memory=345\n" +
			"COLLECTION  BEFORE  AFTER\n" +
			"kv          3       3\n" +
			"n           -       1\n" +
			"old         1       1, kept out of reach\n"
	)
	failure := func(code string) *core.Failure { return &core.Failure{Code: code, Message: "why"} }
	for _, c := range []struct {
		name  string
		words []string
		fail  map[string]*core.Failure
		calls string // by their names
		want  connecttest.Outcome
	}{
		{"show", []string{"show"}, nil, "@script", connecttest.Outcome{Out: "" +
			"NAME    VERSION  INDEX  HASH" + strings.Repeat(" ", 62) + "LANGUAGE\n" +
			"kv      1        2      " + hash1 + "  1\n" +
			"before  0        1      00ee" + strings.Repeat(" ", 62) + "5\n"}},
		{"show as json", []string{"show", "--output", "json"}, nil, "@script", connecttest.Outcome{
			Out: `{"hash":"` + hash1 + `","history":[{"hash":"00ee","index":1,"version":0}],"index":2,` +
				`"language":1,"name":"kv","version":1}` + "\n"}},
		{"source", []string{"show", "--source"}, nil, "@script", connecttest.Outcome{Out: "return {}\n"}},
		{"nothing to show", []string{"show"}, map[string]*core.Failure{"@script": failure("no_script")},
			"@script", connecttest.Outcome{Code: exit.Failed,
				Out: `{"error":"no_script","message":"why"}` + "\n"}},
		{"check", []string{"check", good}, nil, planCalls, connecttest.Outcome{Out: report}},
		{"plan", []string{"push", good, "--plan"}, nil, planCalls, connecttest.Outcome{Out: report}},
		{"check as json", []string{"check", good, "--output", "json"}, nil, planCalls,
			connecttest.Outcome{Out: `{"after":{"kv":3,"n":1},"before":{"kv":3,"old":1},"from":1,` +
				`"hash":"22ff","hidden":{"old":1},"index":8,"memory":345,"name":"kv","replaces":"` + hash1 +
				`","steps":12,"version":2}` + "\n"}},
		{"push", []string{"push", good}, nil, "@script @trial @push", connecttest.Outcome{Out: ok}},
		{"push as json", []string{"push", "--output", "json", good}, nil, "@script @trial @push",
			connecttest.Outcome{Out: `{"hash":"22ff","index":9,"name":"kv","version":2}` + "\n"}},
		{"migrate fails in a plan", []string{"check", good},
			map[string]*core.Failure{"@push(plan)": failure("mine")}, "@script @trial @push(plan)",
			connecttest.Outcome{Code: exit.Refused, Out: `{"error":"mine","message":"why"}` + "\n"}},
		{"migrate fails", []string{"push", good},
			map[string]*core.Failure{"@push": failure("limit")}, "@script @trial @push",
			connecttest.Outcome{Code: exit.Refused, Out: `{"error":"limit","message":"why"}` + "\n"}},
		{"somebody else was first", []string{"push", good},
			map[string]*core.Failure{"@push": failure("outdated")}, "@script @trial @push",
			connecttest.Outcome{Code: exit.Failed, Out: `{"error":"outdated","message":"why"}` + "\n"}},
		{"rollback", []string{"rollback"}, nil, rollbackCalls, connecttest.Outcome{Out: ok}},
		{"no history", []string{"rollback"}, map[string]*core.Failure{"@rollback": failure("no_history")},
			rollbackCalls, connecttest.Outcome{Code: exit.Failed,
				Out: `{"error":"no_history","message":"why"}` + "\n"}},
		{"upgrade", []string{"upgrade"}, nil, "@script @script @upgrade", connecttest.Outcome{
			Out: "OK version=2 hash=22ff index=9 language=12\n"}},
		{"plan of an upgrade", []string{"upgrade", "--plan"}, nil, "@script @upgrade(plan)",
			connecttest.Outcome{Out: report}},
		{"bad script", []string{"push", bad}, nil, "", connecttest.Outcome{Code: exit.Refused,
			Out: `{"error":"refused","message":"next.lua:1: syntax error near the end of the file"}` +
				"\n"}},
		{"no file", []string{"push"}, nil, "", connecttest.Outcome{Code: exit.Usage, Err: "prog: push: " +
			"wrong number of arguments: got 0, want FILE [SOURCE]\nTry: prog script push --help\n"}},
	} {
		t.Run(c.name, func(t *testing.T) {
			cluster := cluster(c.fail, false)
			got := cluster.Run(t, New, "", append([]string{"script"}, c.words...)...)
			if names := names(cluster); got != c.want || names != c.calls {
				t.Errorf("got  %+v by %s\nwant %+v by %s", got, names, c.want, c.calls)
			}
		})
	}
}

// TestLanguageOfPush checks that push uses the newest version of the language that all nodes
// support.
func TestLanguageOfPush(t *testing.T) {
	for _, earlier := range []bool{false, true} {
		want := scripting.NewestLanguage
		if earlier {
			want = scripting.OldestLanguage
		}
		cluster := cluster(nil, earlier)
		got := cluster.Run(t, New, "", "script", "push", script(t, string(scripting.Default().Text)))
		call := fmt.Sprintf(",%d", want)
		if got.Code != exit.OK || !strings.HasSuffix(names(cluster), " @push") ||
			!strings.Contains(cluster.Calls[len(cluster.Calls)-1], call+",") {
			t.Errorf("earlier %t: got %+v by %.2000q", earlier, got, cluster.Calls)
		}
	}
}

// TestPushWaitsForTheFirstLeader has a restored cluster, which gets its feature level with the
// election that a query waits for.
func TestPushWaitsForTheFirstLeader(t *testing.T) {
	c := cluster(nil, false)
	groups, answer := c.Nodes["127.0.0.1:8101"].Groups, c.Answer
	elected := groups[0]
	groups[0] = core.GroupStatus{Group: core.DefaultGroup}
	c.Answer = func(call string) (any, error) {
		groups[0] = elected
		return answer(call)
	}
	got := c.Run(t, New, "", "script", "push", script(t, string(scripting.Default().Text)))
	if got.Code != exit.OK || names(c) != "@script @script @trial @push" {
		t.Errorf("got %+v by %s", got, names(c))
	}
}

// TestUpgradeWaitsForAllNodes checks that upgrade is refused while nodes do not support the newest
// version of the language.
func TestUpgradeWaitsForAllNodes(t *testing.T) {
	const first = "raft-client cluster upgrade must run first"
	for why, failure := range map[string]*core.Failure{
		first + `"}`: nil,
		first + ", and cannot yet: node 3 is old": {Code: "invalid", Message: "node 3 is old"},
	} {
		cluster := cluster(map[string]*core.Failure{"change": failure}, true)
		got := cluster.Run(t, New, "", "script", "upgrade")
		if got.Code != exit.Refused || !strings.Contains(got.Out, why) ||
			names(cluster) != "@script change" {
			t.Errorf("got %+v by %q", got, cluster.Calls)
		}
	}
}

func TestUpgradeOfAMachineAsksTheClusterWhetherItCanUpgrade(t *testing.T) {
	c := cluster(nil, true)
	answer := c.Answer
	c.Answer = func(call string) (any, error) {
		if nameOf(call) == "change" && c.Config.Machine != "" {
			return nil, &core.Failure{Code: "invalid", Message: "the cluster places the replicas"}
		}
		return answer(call)
	}
	got := c.Run(t, New, "", "script", "upgrade", "--on-machine", "shop")
	if got.Code != exit.Refused || !strings.Contains(got.Out, `must run first"}`) ||
		names(c) != "@script change" {
		t.Errorf("got %+v by %q", got, c.Calls)
	}
}

// names returns the names of the calls that the cluster has received, other than @losses and
// listings.
func names(c *connecttest.Cluster) string {
	var names []string
	for _, call := range c.Calls {
		if name := nameOf(call); name != "@losses" && name != "directory" {
			names = append(names, name)
		}
	}
	return strings.Join(names, " ")
}

// nameOf returns the name of a call, and marks plans.
func nameOf(call string) string {
	name := strings.Fields(strings.TrimPrefix(call, "query "))[0]
	if strings.Contains(call, fmt.Sprint(1<<16+scripting.NewestLanguage, ",")) {
		name += "(plan)"
	}
	return name
}

func TestPlanIsARehearsalUntilClusterUpgrade(t *testing.T) {
	for earlier, want := range map[bool]string{
		false: "@script @trial @push(plan)", true: "@script @rehearse",
	} {
		cluster := cluster(nil, earlier)
		got := cluster.Run(t, New, "", "script", "check", script(t, string(scripting.Default().Text)))
		if got.Code != exit.OK || names(cluster) != want || !cluster.Config.NoSession {
			t.Errorf("got %+v by %s, want %s without a session", got, names(cluster), want)
		}
	}
}

func TestLossesArePrintedJustBeforeTheEntry(t *testing.T) {
	file := script(t, string(scripting.Default().Text))
	for _, earlier := range []bool{false, true} {
		for _, words := range [][]string{{"push", file}, {"check", file}, {"rollback"}} {
			for _, isOld := range []bool{false, true} {
				cluster, want := cluster(nil, earlier), "warning: a timer is lost\n"
				answer := cluster.Answer
				cluster.Answer = func(call string) (any, error) {
					switch {
					case nameOf(call) != "@losses":
						return answer(call)
					case isOld:
						want = ""
						return nil, &core.Failure{Code: scripting.UnknownQuery}
					}
					return map[string]any{"warnings": []any{"a timer is lost"}}, nil
				}
				got := cluster.Run(t, New, "", append([]string{"script"}, words...)...)
				if earlier && words[0] == "check" {
					want += "warning: the plan does not show what migrate writes until raft-client cluster " +
						"upgrade has run; --replay shows it\n"
				}
				if got.Code != exit.OK || got.Err != want ||
					nameOf(cluster.Calls[len(cluster.Calls)-2]) != "@losses" {
					t.Errorf("%s: got %+v by %s", words[0], got, names(cluster))
				}
			}
		}
	}
}

func TestPushNeedsNoRightToReadTheScript(t *testing.T) {
	cluster := cluster(map[string]*core.Failure{"@script": {Code: core.CodeForbidden}}, false)
	got := cluster.Run(t, New, "", "script", "push", script(t, string(scripting.Default().Text)))
	if want := "@script @trial @push"; got.Code != exit.OK || names(cluster) != want {
		t.Errorf("got %+v by %s, want %s", got, names(cluster), want)
	}
}

func TestMissingFileIsUsage(t *testing.T) {
	cluster := cluster(nil, false)
	got := cluster.Run(t, New, "", "script", "push", filepath.Join(t.TempDir(), "none.lua"))
	if got.Code != exit.Usage || !strings.Contains(got.Err, "no such file") || len(cluster.Calls) > 0 {
		t.Errorf("got %+v, %q", got, cluster.Calls)
	}
}

func TestRefusalOfAVersionHasARemedyIfTheDefaultMachineRuns(t *testing.T) {
	const remedy = "set version = 5 in next.lua"
	own := script(t, `return { name = "kv", version = 2, commands = { f = function() end } }`)
	builtIn := fmt.Sprintf("%x", sha256.Sum256(scripting.NewestKV().Text))
	for _, hash := range []string{builtIn, hash1} {
		for _, command := range []string{"push", "check"} {
			c := cluster(nil, false)
			c.Answer = func(call string) (any, error) {
				if nameOf(call) == "@script" {
					return map[string]any{"name": "kv", "hash": hash}, nil
				}
				return nil, &core.Failure{Code: scripting.Version, Message: "why"}
			}
			got := c.Run(t, New, "", "script", command, own)
			if got.Code != exit.Refused || strings.Contains(got.Out, remedy) != (hash == builtIn) {
				t.Errorf("%s over %s: got %+v", command, hash, got)
			}
		}
	}
}
