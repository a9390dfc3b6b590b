package script

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting"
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

// versionOf returns the version of a script, if it loads in the newest version of the language.
func versionOf(src scripting.Source) (version int, ok bool) {
	m, err := scripting.New(src, scripting.Config{Readers: 1, Language: scripting.NewestLanguage})
	if err != nil {
		return 0, false
	}
	defer m.Close()
	return m.Version(), true
}

// newerVersion returns the newest version of the built-in machine, if an earlier one runs.
func newerVersion(running answer) (version int, ok bool) {
	hash, _ := running.hash("hash") // an invalid one has no successor
	if src, ok := scripting.Successor(hash); ok {
		return versionOf(src)
	}
	return 0, false
}

// checkSuccession returns an error if the running script has the name of the built-in machine that
// replaces it, and is no earlier version of it. It would lose its functions.
func (c *change) checkSuccession(ctx context.Context, running answer) error {
	hash, err := c.replaced(ctx, c.src, c.language)
	if err != nil {
		return err
	}
	_, isEarlier := scripting.Successor(hash)
	switch {
	case isEarlier, running != nil && fmt.Sprint(running["name"], ".lua") != c.src.Name:
		return nil // the cluster judges one of another name
	case hash == sha256.Sum256(c.src.Text): // only a user who may read the script learns that
		_, err := c.running(ctx)
		return err
	}
	return &refusal{&core.Failure{Code: scripting.Refused, Message: fmt.Sprintf("the running script "+
		"is not an earlier version of the built-in %s; if it has that name, --force replaces it",
		strings.TrimSuffix(c.src.Name, ".lua"))}}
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
	data, err := scripting.EncodeScript()
	running, err := s.query(ctx, data, err)
	if err != nil {
		return why // the refusal matters more
	}
	builtIn := scripting.NewestKV()
	version, _ := versionOf(builtIn)
	if hash, _ := running.hash("hash"); hash != sha256.Sum256(builtIn.Text) {
		return why
	}
	return &core.Failure{Code: f.Code, Message: fmt.Sprintf("%s. That is the built-in kv: to replace "+
		"it, set version = %d in %s, whose migrate is then called with %d; or start a new cluster with "+
		"--script %[3]s", f.Message, version+1, src.Name, version)}
}
