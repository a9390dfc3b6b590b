package views

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting/deploy"
	"github.com/tidelock-raft/tidelock/scripting/internal/bundle"
	"github.com/tidelock-raft/tidelock/scripting/internal/installed"
	"github.com/tidelock-raft/tidelock/scripting/internal/requests"
	"github.com/tidelock-raft/tidelock/scripting/internal/script"
	"github.com/tidelock-raft/tidelock/scripting/internal/stored"
	"github.com/tidelock-raft/tidelock/scripting/internal/takeover"
	"github.com/tidelock-raft/tidelock/scripting/value"
	"github.com/tidelock-raft/tidelock/scripting/value/reserved"
)

// Script answers the query @script.
func (v *View) Script(a *requests.Arguments) core.Result {
	if a.Left() == 1 {
		return v.keptSource(a)
	}
	failure := a.End()
	switch {
	case failure != nil:
		return core.Result{Failure: failure}
	case !v.installed.Exists():
		return script.NotInstalled()
	}
	if err := v.acquire(); err != nil {
		return script.Failed(script.Error, err.Error())
	}
	i := v.installed
	answer := deploy.Running{
		Kept: describeKept(i.AsPast()), Name: i.Name, Source: string(i.Text), History: []deploy.Kept{},
		Migrations: v.s.DescribeMigrations(), Progress: takeover.ProgressOf(v.v, shownFailure),
	}
	for _, e := range i.Previous {
		answer.History = append(answer.History, describeKept(e))
	}
	return requests.ReplyWith(answer)
}

// keptSource answers the query of scripting.EncodeKeptSource.
func (v *View) keptSource(a *requests.Arguments) core.Result {
	text, ok := v.installed.KeptText(a.Hash())
	switch failure := a.End(); {
	case failure != nil:
		return core.Result{Failure: failure}
	case !ok:
		return script.Failed(installed.Outdated, "the machine no longer has that script")
	}
	return requests.Reply(map[string]any{"source": text})
}

func describeKept(e installed.Past) deploy.Kept {
	sum := sha256.Sum256(e.Text)
	kept := deploy.Kept{
		Version: e.Version, Hash: hex.EncodeToString(sum[:]), Index: uint64(e.Index),
		Language: e.Language,
	}
	for _, l := range e.Libraries {
		kept.Libraries = append(kept.Libraries,
			deploy.Library{Name: l.Name, Version: l.Version, Hash: l.Hash})
	}
	return kept
}

// Progress answers @progress.
func (v *View) Progress(a *requests.Arguments) core.Result {
	if failure := a.End(); failure != nil {
		return core.Result{Failure: failure}
	}
	return takeover.ReplyWithProgress(v.v, shownFailure)
}

// shownFailure returns the failure of a conversion for the answer to a query.
func shownFailure(c script.Conversion) string {
	if reserved.WaitsForMemory(c.Failure) {
		return reserved.ShownLackOfMemory
	}
	return c.Failure
}

// Describe answers @describe.
func (v *View) Describe(a *requests.Arguments) core.Result {
	if f := a.End(); f != nil {
		return core.Result{Failure: f}
	}
	if err := v.acquire(); err != nil {
		return script.Failed(script.Error, err.Error())
	}
	return v.installed.Described(v.s)
}

// Files answers @files.
func (v *View) Files(a *requests.Arguments) core.Result {
	if f := a.End(); f != nil {
		return core.Result{Failure: f}
	}
	i := v.installed
	if !i.Exists() {
		return script.NotInstalled()
	}
	sources, _ := bundle.Unbundle(i.Text) // it was loaded
	var files []any
	for _, f := range sources {
		files = append(files,
			map[string]any{"name": cmp.Or(f.Module, i.Name) + ".lua", "text": string(f.Text)})
	}
	return requests.Reply(map[string]any{
		"name": i.Name, "version": i.Version, "language": i.Language, "index": uint64(i.Index),
		"hash": hex.EncodeToString(i.Hash[:]), "files": files,
	})
}

// Routes answers the query @routes.
func (v *View) Routes(a *requests.Arguments) core.Result {
	if f := a.End(); f != nil {
		return core.Result{Failure: f}
	}
	if v.installed.Routes == nil {
		return core.Result{Value: value.AppendArray(nil, 0)}
	}
	return core.Result{Value: v.installed.Routes.Encoded()}
}

// TimeZones answers the query @timezones.
func (v *View) TimeZones(a *requests.Arguments) core.Result {
	wantsUpdate := a.Left() == 1 && a.Next(value.Bool).Bool
	if failure := a.End(); failure != nil {
		return core.Result{Failure: failure}
	}
	if err := v.acquire(); err != nil {
		return script.Failed(script.Error, err.Error())
	}
	z := stored.ZoneRulesIn(v.v)
	answer := map[string]any{"release": z.Release(), "index": uint64(z.Index()), "zones": len(z.All())}
	if wantsUpdate && z.Index() != 0 {
		answer["update"] = string(z.Update())
	}
	return stored.ReplyWithFrozen(v.s, answer)
}
