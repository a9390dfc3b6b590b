package script

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/scripting/deploy"
)

func forceFlag() cli.Flag {
	return &cli.BoolFlag{
		Name: "force", Usage: "let the built-in kv or redis replace another script of that name, " +
			"and FILE a later version or a script of another name on a template or with a pattern",
	}
}

// isBuiltIn reports whether scripting.ReadSource has taken a path for a built-in machine. The
// source of a file has the name of the file.
func isBuiltIn(path string, src scripting.Source) bool { return src.Name == path+".lua" }

// versionOf returns the version of a built-in script.
func versionOf(src scripting.Source) int {
	declared, _ := describe(src, scripting.NewestLanguage) // it loads
	return declared.Version
}

// successorOf returns the newest version of a built-in machine for the hash of an earlier one.
func successorOf(hash string) (scripting.Source, bool) {
	sum, _ := parseHash(hash) // an invalid one has no successor
	return scripting.Successor(sum)
}

// checkSuccession returns an error if the running script has the name of the built-in machine that
// replaces it, and is no earlier version of it. It would lose its functions.
func (c *change) checkSuccession(ctx context.Context, running *deploy.Running) error {
	if running == nil { // a user who may push, but not read the script, learns its hash from a trial
		page, err := c.tryPage(ctx, "")
		if err != nil {
			return c.refused(ctx, err)
		}
		running = &deploy.Running{Kept: deploy.Kept{Hash: page.Replaces}}
	} else if running.Name+".lua" != c.next.Name {
		return nil // the cluster judges one of another name
	}
	if _, isEarlier := successorOf(running.Hash); isEarlier {
		return nil
	}
	return refuse("the running script is not an earlier version of the built-in %s; if it has that "+
		"name, --force replaces it", strings.TrimSuffix(c.next.Name, ".lua"))
}

// withRemedy adds what to do to the refusal of another name, and to that of a version if the
// default machine runs. Its version was lower in earlier releases, so a script that replaced it
// there may not here.
func (s session) withRemedy(ctx context.Context, src scripting.Source, why error) error {
	f, ok := errors.AsType[*core.Failure](why)
	// The message is replicated, and so never changes.
	if ok && f.Code == scripting.Refused && strings.Contains(f.Message, "the one that runs is") {
		return &core.Failure{Code: f.Code, Message: f.Message + ". To run the new script beside the " +
			"running one, use tidelock machine create. A script of another name can replace the " +
			"running one only if the machine has never stored a row"}
	}
	if !ok || f.Code != scripting.Version {
		return why
	}
	builtIn := scripting.NewestKV()
	running, err := s.running(ctx)
	if err != nil || running.Hash != hashOf(builtIn) {
		return why // the refusal matters more
	}
	return &core.Failure{Code: f.Code, Message: fmt.Sprintf("%s. That is the built-in kv: to replace "+
		"it, set version = %d in %s; or start a new cluster with --script %[3]s", f.Message,
		versionOf(builtIn)+1, src.Name)}
}
