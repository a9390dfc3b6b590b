package views

import (
	"crypto/sha256"
	"encoding/hex"
	"slices"
	"strings"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting/internal/bundle"
	"github.com/tidelock-raft/tidelock/scripting/internal/effects"
	"github.com/tidelock-raft/tidelock/scripting/internal/installed"
	"github.com/tidelock-raft/tidelock/scripting/internal/requests"
	"github.com/tidelock-raft/tidelock/scripting/internal/script"
	"github.com/tidelock-raft/tidelock/scripting/internal/state"
	"github.com/tidelock-raft/tidelock/scripting/internal/takeover"
	"github.com/tidelock-raft/tidelock/scripting/value"
)

// trialSteps bounds the steps of the interpreter in one page of a trial.
const trialSteps = 5_000_000

// Trial answers @trial. Its cursor is the name of a map, a colon, and a key in hexadecimal.
func (v *View) Trial(a *requests.Arguments) core.Result {
	src, language := a.Source()
	name, cursor, _ := strings.Cut(a.Text(state.MaxName+4*value.MaxKey), ":")
	from, err := hex.DecodeString(cursor)
	var replaced requests.Earlier
	isMended := false
	earlier, isRollback := requests.EarlierLanguage(language)
	if isRollback && a.Left() > 0 { // see scripting.EncodeTrialAfter
		replaced.Text, replaced.Language = []byte(a.Text(bundle.MaxSource)), a.Whole()
		isMended = a.Next(value.Bool).Bool
	}
	switch failure := a.End(); {
	case failure != nil:
		return core.Result{Failure: failure}
	case err != nil:
		return script.Failed(script.BadArguments, "the cursor is not one that a page has returned")
	}
	_, s, failure := v.loadTarget(src, language)
	if failure != nil {
		return core.Result{Failure: failure}
	}
	if err := v.acquire(); err != nil {
		return script.Failed(script.Error, err.Error())
	}
	s.Watch(v.request.IsAbandoned)
	s.TimeZones.Trial = v.v
	answer := map[string]any{
		"rows": 0, "total": 0, "builds": len(takeover.NeededBuilds(v.v, v.s, s)),
		"replaces": hex.EncodeToString(v.installed.Hash[:]), "language": v.installed.Language,
	}
	if len(src.Text) > 0 {
		t := takeover.NewRowTrial(s, v.s, v.v, trialSteps)
		t.Begin(language, answer)
		if replaced.Text != nil {
			target := requests.Earlier{Source: src, Language: earlier}
			failure = t.Follow(v.installed, target, replaced, isMended)
		}
		if failure == nil {
			failure = t.TryPage(name, string(from), answer)
		}
		if failure != nil {
			return core.Result{Failure: failure}
		}
	}
	if slices.Contains(v.v.Names(), takeover.BuildsName) {
		answer["building"] = true
	}
	if len(s.Services) > 0 {
		answer["services"] = strings.Join(s.Services, " ")
	}
	if len(s.Routes.Webhooks) > 0 {
		answer["webhooks"] = strings.Join(s.Routes.Webhooks, " ")
	}
	return requests.Reply(answer)
}

// Rehearse answers the query @rehearse: a plan on a copy of the state, for groups and clients that
// have no plans.
func (v *View) Rehearse(a *requests.Arguments) core.Result {
	src, language := a.Source()
	failure := a.End()
	if failure == nil && !installed.KnowsLanguage(language) {
		failure = script.Failed(installed.Refused, installed.LanguageError(language).Error()).Failure
	}
	if failure != nil {
		return core.Result{Failure: failure}
	}
	isUpgrade := sha256.Sum256(src.Text) == v.installed.Hash && language > v.installed.Language
	p := takeover.NewPlan(src, language, isUpgrade, installed.LocalLinks(v.installed.Open))
	next, s, failure := p.Load(v.installed, v.isUnused)
	if failure != nil {
		return core.Result{Failure: failure}
	}
	if v.request.IsAbandoned() {
		return script.Failed(script.Limit, "the rehearsal was abandoned")
	}
	old, err := v.installed.Acquire()
	if err != nil {
		return script.Failed(script.Error, err.Error())
	}
	defer v.installed.Release(old)
	fx := effects.New()
	if v.effects != nil {
		fx.Replace(v.effects.Copy())
	}
	fx.Begin(v.last.Index + 1) // the ids of the last entry are in use
	s.Watch(v.request.IsAbandoned)
	return takeover.NewTrial(v.installed, next, old, s).Run(&v.last, v.v.Copy(), fx)
}

// loadTarget loads the script that a query is about; see takeover.LoadTarget.
func (v *View) loadTarget(
	src requests.Source, argument uint32,
) (*installed.Script, *script.Script, *core.Failure) {
	links := installed.LocalLinks(v.installed.Open)
	return takeover.LoadTarget(v.installed, src, argument, links, v.isUnused)
}
