package scripting

import (
	"crypto/sha256"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting/internal/effects"
	"github.com/tidelock-raft/tidelock/scripting/internal/installed"
	"github.com/tidelock-raft/tidelock/scripting/internal/script"
)

// rehearse answers the query @rehearse: a plan on a copy of the state, for groups and clients that
// have no plans.
func (v *view) rehearse(a *arguments) core.Result {
	src, language := a.source()
	failure := a.end()
	if failure == nil && !installed.KnowsLanguage(language) {
		failure = script.Failed(Refused, installed.LanguageError(language).Error()).Failure
	}
	if failure != nil {
		return core.Result{Failure: failure}
	}
	isUpgrade := sha256.Sum256(src.Text) == v.installed.Hash && language > v.installed.Language
	p := newPlan(src, language, isUpgrade, installed.LocalLinks(v.installed.Open))
	next, s, failure := p.load(v.installed, v.isUnused)
	if failure != nil {
		return core.Result{Failure: failure}
	}
	if v.request.IsAbandoned() {
		return script.Failed(Limit, "the rehearsal was abandoned")
	}
	old, err := v.installed.Acquire()
	if err != nil {
		return script.Failed(Error, err.Error())
	}
	defer v.installed.Release(old)
	fx := effects.New()
	if v.effects != nil {
		fx.Replace(v.effects.Copy())
	}
	fx.Begin(v.last.Index + 1) // the ids of the last entry are in use
	s.Watch(v.request.IsAbandoned)
	return newTrial(v.installed, next, old, s).run(&v.last, v.v.Copy(), fx)
}
