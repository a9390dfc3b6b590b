package script

import (
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/cli/internal/connect/connecttest"
	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting"
)

const (
	hash0 = "00ee000000000000000000000000000000000000000000000000000000000000"
	hash1 = "0101010101010101010101010101010101010101010101010101010101010101"
)

// cluster returns a mock of a cluster that runs version 1 of a script and accepts version 2. fail
// has the failures to return, by call.
func cluster(fail map[string]*core.Failure) *connecttest.Cluster {
	groups := []core.GroupStatus{{Group: core.DefaultGroup, Leader: 1}}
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
					map[string]any{"version": 0, "hash": hash0, "index": 1, "language": 5},
				},
			}, nil
		case "@push(plan)", "@upgrade(plan)":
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

// plainKV is a script without migrations that may follow that of cluster.
const plainKV = `return { name = "kv", version = 2, commands = { f = function() end } }`

func script(t *testing.T, text string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "next.lua")
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

// The calls of a plan and of a rollback.
const (
	planCalls     = "@script @trial @push(plan)"
	rollbackCalls = "@script " + planCalls + " @push"
)

func TestScriptCommands(t *testing.T) {
	good, bad := script(t, plainKV), script(t, "return {\n")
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
			"before  0        1      " + hash0 + "  5\n"}},
		{"show as json", []string{"show", "--output", "json"}, nil, "@script", connecttest.Outcome{
			Out: `{"version":1,"hash":"` + hash1 + `","index":2,"language":1,"name":"kv","history":[` +
				`{"version":0,"hash":"` + hash0 + `","index":1,"language":5}]}` + "\n"}},
		{"source", []string{"show", "--source"}, nil, "@script", connecttest.Outcome{Out: "return {}\n"}},
		{"nothing to show", []string{"show"}, map[string]*core.Failure{"@script": failure("no_script")},
			"@script", connecttest.Outcome{Code: exit.Failed,
				Out: `{"error":"no_script","message":"why"}` + "\n"}},
		{"check", []string{"check", good}, nil, planCalls, connecttest.Outcome{Out: report}},
		{"plan", []string{"push", good, "--plan"}, nil, planCalls, connecttest.Outcome{Out: report}},
		{"check as json", []string{"check", good, "--output", "json"}, nil, planCalls,
			connecttest.Outcome{Out: `{"name":"kv","version":2,"hash":"22ff","index":8,"from":1,` +
				`"replaces":"` + hash1 + `","steps":12,"memory":345,"before":{"kv":3,"old":1},` +
				`"after":{"kv":3,"n":1},"hidden":{"old":1}}` + "\n"}},
		{"push", []string{"push", good}, nil, "@script @trial @push", connecttest.Outcome{Out: ok}},
		{"push as json", []string{"push", "--output", "json", good}, nil, "@script @trial @push",
			connecttest.Outcome{Out: `{"name":"kv","version":2,"hash":"22ff","index":9}` + "\n"}},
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
		{"no history", []string{"rollback"}, map[string]*core.Failure{"@push": failure("no_history")},
			rollbackCalls, connecttest.Outcome{Code: exit.Failed,
				Out: `{"error":"no_history","message":"why"}` + "\n"}},
		{"upgrade", []string{"upgrade"}, nil, "@script @trial @upgrade", connecttest.Outcome{
			Out: "OK version=2 hash=22ff index=9 language=13\n"}},
		{"plan of an upgrade", []string{"upgrade", "--plan"}, nil,
			"@script @trial @upgrade(plan)", connecttest.Outcome{Out: report}},
		{"bad script", []string{"push", bad}, nil, "", connecttest.Outcome{Code: exit.Refused,
			Out: `{"error":"refused","message":"next.lua:1: syntax error near the end of the file"}` +
				"\n"}},
		{"no file", []string{"push"}, nil, "", connecttest.Outcome{Code: exit.Usage, Err: "prog: push: " +
			"wrong number of arguments: got 0, want FILE [SOURCE]\nTry: prog script push --help\n"}},
	} {
		t.Run(c.name, func(t *testing.T) {
			cluster := cluster(c.fail)
			got := cluster.Run(t, New, "", append([]string{"script"}, c.words...)...)
			if names := names(cluster); got != c.want || names != c.calls {
				t.Errorf("got  %+v by %s\nwant %+v by %s", got, names, c.want, c.calls)
			}
		})
	}
}

// TestPushIsInTheNewestLanguageAtAnyLevel has a restored cluster, whose nodes have yet to raise the
// feature level.
func TestPushIsInTheNewestLanguageAtAnyLevel(t *testing.T) {
	c := cluster(nil)
	c.Nodes["127.0.0.1:8101"].Groups[0].FeatureLevel = core.FeatureLevel1
	got := c.Run(t, New, "", "script", "push", script(t, plainKV))
	if got.Code != exit.OK || names(c) != "@script @trial @push" ||
		!strings.Contains(c.Calls[len(c.Calls)-1], fmt.Sprintf(",%d,", scripting.NewestLanguage)) {
		t.Errorf("got %+v by %.2000q", got, c.Calls)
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
	if connecttest.IsPlan(call) {
		name += "(plan)"
	}
	return name
}

func TestPlanOpensNoSession(t *testing.T) {
	c := cluster(nil)
	got := c.Run(t, New, "", "script", "check", script(t, plainKV))
	if got.Code != exit.OK || names(c) != planCalls || !c.Config.NoSession {
		t.Errorf("got %+v by %s, want %s without a session", got, names(c), planCalls)
	}
}

func TestLossesArePrintedJustBeforeTheEntry(t *testing.T) {
	file := script(t, plainKV)
	for _, words := range [][]string{{"push", file}, {"rollback"}} {
		for isRefused, want := range map[bool]string{false: "warning: a timer is lost\n", true: ""} {
			cluster := cluster(nil)
			answer := cluster.Answer
			cluster.Answer = func(call string) (any, error) {
				switch {
				case nameOf(call) != "@losses":
					return answer(call)
				case isRefused: // the entry decides
					return nil, &core.Failure{Code: scripting.Refused}
				}
				return map[string]any{"warnings": []any{"a timer is lost"}}, nil
			}
			got := cluster.Run(t, New, "", append([]string{"script"}, words...)...)
			if got.Code != exit.OK || got.Err != want ||
				nameOf(cluster.Calls[len(cluster.Calls)-2]) != "@losses" {
				t.Errorf("%s: got %+v by %s", words[0], got, names(cluster))
			}
		}
	}
}

func TestPushNeedsNoRightToReadTheScript(t *testing.T) {
	cluster := cluster(map[string]*core.Failure{"@script": {Code: core.CodeForbidden}})
	got := cluster.Run(t, New, "", "script", "push", script(t, plainKV))
	if want := "@script @trial @push"; got.Code != exit.OK || names(cluster) != want {
		t.Errorf("got %+v by %s, want %s", got, names(cluster), want)
	}
}

func TestMissingFileIsUsage(t *testing.T) {
	cluster := cluster(nil)
	got := cluster.Run(t, New, "", "script", "push", filepath.Join(t.TempDir(), "none.lua"))
	if got.Code != exit.Usage || !strings.Contains(got.Err, "no such file") || len(cluster.Calls) > 0 {
		t.Errorf("got %+v, %q", got, cluster.Calls)
	}
}

func TestRefusalOfAVersionHasARemedyIfTheDefaultMachineRuns(t *testing.T) {
	const remedy = "set version = 6 in next.lua"
	own := script(t, plainKV)
	builtIn := fmt.Sprintf("%x", sha256.Sum256(scripting.NewestKV().Text))
	for _, hash := range []string{builtIn, hash1} {
		for _, command := range []string{"push", "check"} {
			c := cluster(nil)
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
