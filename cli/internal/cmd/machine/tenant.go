package machine

import (
	"context"
	"slices"
	"strings"

	"github.com/tidelock-raft/tidelock/cli/internal/connect"
	"github.com/tidelock-raft/tidelock/cli/internal/connect/fleet"
	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
	"github.com/tidelock-raft/tidelock/core/quote"
	"github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/transport/api/diagnose"
	"github.com/tidelock-raft/tidelock/transport/client"
)

// warnOfScript reports a restored tenant that has no template, or whose version differs from its
// template's. A copy is no tenant, unless its name begins like the template's name.
func warnOfScript(
	ctx context.Context, o connect.Options, census *directory.Census, m client.RestoredMachine,
	original, flags string,
) {
	scripts, applied := map[string]diagnose.ScriptID{}, map[string]core.Index{}
	for _, node := range census.Nodes {
		for _, r := range node.Replicas {
			if g := census.Directory.Live(r.Name); g != nil && g.ID == r.Group && r.Machine != "" &&
				r.AppliedIndex >= applied[r.Name] {
				scripts[r.Name], applied[r.Name] = diagnose.ParseScriptID(r.Machine), r.AppliedIndex
			}
		}
	}
	own := scripts[m.Name]
	if own.Name == "" {
		return
	}
	if t := scripts[m.Like]; t.Name == own.Name && t.Hash != own.Hash {
		back := max(min(own.Version-1, t.Version), 1)
		if t.Version > own.Version {
			back = versionBefore(ctx, o, m.Like, own)
		}
		if back == 0 {
			quote.Fprintf(o.Err, "machine %s runs version %d, but its template %s runs version %d. Repeat "+
				"the last push, first with --plan\n", m.Name, own.Version, m.Like, t.Version)
		} else {
			quote.Fprintf(o.Err, "warning: machine %s runs a version %d that its template %s has not run. "+
				"If that version was rolled back, restore an earlier backup, or, if no version above %d has "+
				"damaged rows, or migrated them without a function rollback, run tidelock script rollback "+
				"--to %[4]d --on-machine %[1]s%[5]s\n",
				m.Name, own.Version, m.Like, back, flags)
		}
	}
	var templates []string
	for _, g := range census.Directory.Groups {
		isTenant := m.Name == original || fleet.IsNamedLike(m.Name, g.Like)
		if isTenant && scripts[g.Like].Name == own.Name && !slices.Contains(templates, g.Like) {
			templates = append(templates, g.Like)
		}
	}
	if m.Like == "" && len(templates) > 0 && !slices.Contains(templates, m.Name) {
		quote.Fprintf(o.Err, "warning: machine %s has no template, so a push may skip a conversion or "+
			"migration unnoticed. If it is a tenant, drop it before it takes writes, and restore it again "+
			"with --like %s\n", m.Name, strings.Join(templates, " or --like "))
	}
}

// versionBefore returns the version from which a template has gone past a script without running
// it, or zero. The user who pushes next may not have the right to find that out.
func versionBefore(
	ctx context.Context, o connect.Options, template string, script diagnose.ScriptID,
) int {
	history, err := pastScripts(ctx, o.OfCluster().OfMachine(template))
	if err != nil {
		quote.Fprintf(o.Err, "warning: the history of %s could not be read (%s), so version %d may have "+
			"been rolled back\n", template, exit.BodyOf(err).Message, script.Version)
	}
	for _, past := range history {
		if strings.HasPrefix(past.Hash, script.Hash) {
			break
		}
		if past.Version < script.Version {
			return past.Version
		}
	}
	return 0
}

// runningScript is a part of the answer to scripting.EncodeScript.
type runningScript struct {
	History []pastScript `msgpack:"history"`
}

type pastScript struct {
	Version int    `msgpack:"version"`
	Hash    string `msgpack:"hash"`
}

// pastScripts returns the scripts that the machine of o has run before this one, the newest first.
func pastScripts(ctx context.Context, o connect.Options) ([]pastScript, error) {
	o.NoSession = true
	s, err := o.Open()
	if err != nil {
		return nil, err
	}
	defer s.Close()
	query, _ := scripting.EncodeScript() // it has no arguments
	running, _, err := connect.AskFor[runningScript](ctx, s, core.RequestQuery, query)
	return running.History, err
}
