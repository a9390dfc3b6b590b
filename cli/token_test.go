package cli

import (
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/urfave/cli/v2"

	"github.com/tidelock-raft/tidelock/cli/internal/cmd/node"
	"github.com/tidelock-raft/tidelock/cli/internal/program"
	"github.com/tidelock-raft/tidelock/cli/internal/program/args"
	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
)

const (
	tokenSecret = "ABCDEFGHIJKLMNOPQRSTUVW234"
	someToken   = "tl.ada." + tokenSecret
	notSecret   = " is not kept secret"
)

// dataFlags are the flags that accept a token, each after the last word of its command.
var dataFlags = []string{
	"add --on", "add --password", "bench --call", "bench --prefix", "bench --query", "check --prefix",
	"explain --key", "explain --owner", "grant --on", "password --password", "replay --eval",
	"revoke --on", "watch --keys",
}

// dataCommands are the commands whose arguments accept a token.
var dataCommands = []string{
	"call", "calls answer", "context remove", "del", "export", "get", "keys", "lock", "log blame",
	"log replay", "put", "query", "script eval", "txn", "watch",
}

func TestEveryCommandRefusesATokenAsArgumentUnlessItTakesData(t *testing.T) {
	root, noVariable := programs()[0], func(string) (string, bool) { return "", false }
	var accepting []string
	for _, c := range program.Walk(root) {
		if len(c.Subcommands) > 0 || c.Path[1] == "client" {
			continue
		}
		_, _, err := args.Read(root, slices.Concat(c.Path, []string{"x", "--", someToken}), noVariable)
		if err == nil {
			accepting = append(accepting, strings.Join(c.Path[1:], " "))
		} else if _, ok := errors.AsType[*args.TokenError](err); !ok {
			t.Errorf("%s: got %v, want the refusal of a token", c.Path, err)
		}
	}
	slices.Sort(accepting)
	if !slices.Equal(accepting, dataCommands) {
		t.Errorf("got the commands for data %q, want %q", accepting, dataCommands)
	}
}

func TestEveryFlagRefusesATokenUnlessItTakesData(t *testing.T) {
	accepting := map[string]bool{}
	for _, root := range programs() {
		for _, c := range program.Walk(root) {
			for _, f := range c.Flags {
				if args.IsData(f) {
					accepting[c.Name+" --"+f.Names()[0]] = true
				}
				checkSources(t, root, c.Path, f)
			}
		}
	}
	if got := slices.Sorted(maps.Keys(accepting)); !slices.Equal(got, dataFlags) {
		t.Errorf("got the flags for data %q, want %q", got, dataFlags)
	}
}

// checkSources gives a flag a token under each of its names and variables.
func checkSources(t *testing.T, root *cli.Command, path []string, f cli.Flag) {
	t.Helper()
	const value = "1=" + someToken + ":1"
	check := func(source string, words ...string) {
		lookup := func(name string) (string, bool) { return value, name == source }
		_, _, err := args.Read(root, slices.Concat(path, words), lookup)
		isRight := err == nil
		if !args.IsData(f) {
			isRight = errors.Is(err, exit.ErrUsage) && strings.HasPrefix(err.Error(), source+notSecret) &&
				!strings.Contains(err.Error(), tokenSecret)
		}
		if !isRight {
			t.Errorf("%s with a token in %s: got %v", path, source, err)
		}
	}
	for _, name := range f.Names() {
		check("--"+name, "--"+name+"="+value)
	}
	for _, variable := range f.(cli.DocGenerationFlag).GetEnvVars() {
		check(variable)
	}
}

func TestEveryKeyOfTheFileRefusesAToken(t *testing.T) {
	settings := map[string]string{ // by the text before the token
		"base_port = ": "base_port", "base_address = ": "base_address", "[nodes]\n2 = ": "node 2",
		"persistent_state_path = ": "persistent_state_path", "[": "the name of a section",
		"[service.a]\nheaders = ": "service.a.headers", "[issuer.a]\nurl = ": "issuer.a.url",
		"[webhook.a]\nsecret_file = ": "webhook.a.secret_file", "[gateway]\nnodes = ": "gateway.nodes",
		"": "a key",
	}
	byPrefix := map[string][]cli.Flag{"": node.Flags(), "gateway.": node.GatewayFlags()}
	for prefix, flags := range byPrefix {
		for _, f := range flags {
			settings[prefix+f.Names()[0]+" = "] = prefix + f.Names()[0]
		}
	}
	for _, key := range []string{"config", "gateway.config", "base-port"} { // they are only flags
		delete(settings, key+" = ")
	}
	for before, setting := range settings {
		path := configWith(t, before+someToken+" = 1")
		want := fmt.Sprintf("%s:%d: %s%s", path, 1+strings.Count(before, "\n"), setting, notSecret)
		_, err := node.IDs(path) // reads the file as nodes and gateways do
		got := fmt.Sprint(err)
		if !strings.Contains(got, want) || strings.Contains(strings.ToUpper(got), tokenSecret) {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}

func TestURLsOfOutsideSystemsMayHaveAToken(t *testing.T) {
	const url = "https://a.example/?key=" + someToken
	path := configWith(t, "[service.a]\nurl = "+url+"\n[issuer.a]\nkeys_url = "+url)
	if _, err := node.IDs(path); err != nil {
		t.Error(err)
	}
}

func configWith(t *testing.T, text string) (path string) {
	path = filepath.Join(t.TempDir(), "c.ini")
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}
