package views

import (
	"encoding/hex"
	"slices"
	"strings"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting/deploy"
	"github.com/tidelock-raft/tidelock/scripting/internal/installed"
	"github.com/tidelock-raft/tidelock/scripting/internal/requests"
	"github.com/tidelock-raft/tidelock/scripting/internal/script"
	"github.com/tidelock-raft/tidelock/scripting/internal/state"
	"github.com/tidelock-raft/tidelock/scripting/internal/takeover"
	"github.com/tidelock-raft/tidelock/scripting/value"
)

// trialSteps bounds the steps of the interpreter in one page of a trial.
const trialSteps = 5_000_000

// NoRows is the cursor of a trial that only loads the script.
const NoRows = "@"

// Trial answers @trial. Its cursor is the name of a map, a colon, and a key in hexadecimal.
func (v *View) Trial(a *requests.Arguments) core.Result {
	r := requests.ReadQueried(a)
	name, cursor, _ := strings.Cut(a.Text(state.MaxName+4*value.MaxKey), ":")
	from, err := hex.DecodeString(cursor)
	r.ReadOptions(a)
	if err != nil {
		a.Reject("the cursor is not one that a page has returned")
	}
	if err := v.acquire(); err != nil {
		return script.Failed(script.Error, err.Error())
	}
	c, failure := v.loadChange(r, v.s, a)
	if failure == nil && name != NoRows {
		failure = c.Resolve(v.v)
	}
	if failure != nil {
		return core.Result{Failure: failure}
	}
	answer := deploy.Trial{
		Replaces: hex.EncodeToString(v.installed.Hash[:]), Language: v.installed.Language,
		Builds:     len(takeover.NeededBuilds(v.v, v.s, c.Next)),
		IsBuilding: slices.Contains(v.v.Names(), takeover.BuildsName),
		Services:   strings.Join(c.Next.Services, " "),
		Webhooks:   strings.Join(c.Next.Routes.Webhooks, " "),
		Migrates:   c.HasWork(), NeedsInvariant: needsInvariant(c),
	}
	if answer.Waits = c.Waits(v.v); name != NoRows && answer.Waits == nil {
		failure = c.TryPage(v.v, name, string(from), trialSteps, &answer)
	}
	if failure != nil {
		return core.Result{Failure: failure}
	}
	return requests.ReplyWith(answer)
}

// loadChange loads the change that a query is about, whose arguments have been read. old is an
// interpreter of the running script.
func (v *View) loadChange(
	r requests.Change, old *script.Script, a *requests.Arguments,
) (*takeover.Change, *core.Failure) {
	if failure := a.End(); failure != nil {
		return nil, failure
	} else if len(r.Text) > 0 && !installed.KnowsLanguage(r.Language) {
		return nil, script.Failed(installed.Refused, installed.LanguageError(r.Language).Error()).Failure
	}
	links := installed.LocalLinks(v.installed.Open)
	c, failure := takeover.LoadChange(r, v.installed, old, links, v.isUnused)
	if failure != nil {
		return nil, failure
	}
	c.HasNoLedger = !takeover.KeepsLedger(v.level, v.installed, c.Target.Language)
	c.Next.Watch(v.request.IsAbandoned)
	return c, nil
}
