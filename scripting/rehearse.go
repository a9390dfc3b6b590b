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
	p := plan{links: installed.LocalLinks(v.installed.Open)}
	p.src, p.language = a.source()
	failure := a.end()
	if failure == nil && !installed.KnowsLanguage(p.language) {
		failure = script.Failed(Refused, installed.LanguageError(p.language).Error()).Failure
	}
	if failure != nil {
		return core.Result{Failure: failure}
	}
	p.isUpgrade = sha256.Sum256(p.src.Text) == v.installed.Hash && p.language > v.installed.Language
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
	t := trial{running: v.installed, next: next, old: old, s: s}
	return t.run(&v.last, v.v.Copy(), fx)
}
