package scripting

import (
	"encoding/hex"
	"fmt"
	"slices"
	"strings"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting/internal/installed"
	"github.com/tidelock-raft/tidelock/scripting/internal/script"
	"github.com/tidelock-raft/tidelock/scripting/state"
	"github.com/tidelock-raft/tidelock/scripting/value"
)

// The reserved queries that accompany a push in steps.
const (
	progressQuery = "@progress" // nothing
	trialQuery    = "@trial"    // file, text, language, cursor; no text: for a rollback
)

// trialSteps bounds the steps of the interpreter in one page of a trial.
const trialSteps = 5_000_000

// EncodeProgress makes the query that describes the work that runs in steps. It returns a map
// with the arrays builds and conversions. Their elements are maps of
// collection, rows and done, the number of rows that the steps have passed. A build also has order,
// target (the hash of the script that needs it) and complete. A conversion that has stopped has key
// and failure.
func EncodeProgress() ([]byte, error) { return EncodeCall(progressQuery) }

// EncodeTrial makes the query that tries the functions of convert of a new version on a page of
// rows, and fails for the first row that they cannot convert. The first cursor is empty. It returns
// a map of rows (how many it has tried), total, next (the cursor of the next page, if there is
// one), builds (the number of orders that the command of EncodePrepare would build), and replaces
// and language (the hash of the running script, and its version of the language). It has building
// if builds exist already, and services and webhooks, with spaces between them, if the new version
// has any. A zero Source stands for the version that a rollback returns to, which converts nothing.
func EncodeTrial(src Source, language uint32, cursor string) ([]byte, error) {
	return EncodeCall(trialQuery, src.Name, string(src.Text), language, cursor)
}

// progress answers progressQuery.
func (v *view) progress(a *arguments) core.Result {
	if failure := a.end(); failure != nil {
		return core.Result{Failure: failure}
	}
	answer := map[string]any{"builds": []any{}, "conversions": []any{}}
	v.addProgress(answer)
	return reply(answer)
}

// addProgress adds the builds and conversions to an answer.
func (v *view) addProgress(answer map[string]any) {
	names := v.v.Names()
	add := func(kind, collection, next string, about map[string]any) {
		number := slices.Index(names, collection)
		about["collection"], about["rows"] = collection, v.v.Len(number)
		about["done"], _ = v.v.Place(state.Order{Number: number}, next)
		list, _ := answer[kind].([]any)
		answer[kind] = append(list, about)
	}
	builds, _ := buildsIn(v.v) // Restore has checked them
	for _, b := range builds {
		add("builds", b.collection, b.next, map[string]any{
			"order": b.name, "target": b.target, "complete": b.next == state.BehindRank,
		})
	}
	for at, name := range names {
		name, ok := strings.CutSuffix(name, script.Converting)
		if !ok || !slices.Contains(names, name) {
			continue
		}
		if c, ok := script.New().ConversionIn(v.v, at); ok {
			about := map[string]any{}
			if isStopped(v.v, slices.Index(names, name), c) {
				about["key"], about["failure"] = script.ShownKey(c.Next), c.Failure
			}
			add("conversions", name, c.Next, about)
		}
	}
}

// tryRows answers trialQuery. Its cursor is the name of a map, a colon, and a key in hexadecimal.
func (v *view) tryRows(a *arguments) core.Result {
	src, language := a.source()
	name, cursor, _ := strings.Cut(a.text(state.MaxName+4*value.MaxKey), ":")
	from, err := hex.DecodeString(cursor)
	switch failure := a.end(); {
	case failure != nil:
		return core.Result{Failure: failure}
	case err != nil:
		return script.Failed(BadArguments, "the cursor is not one that a page has returned")
	case !installed.KnowsLanguage(language):
		return script.Failed(Refused, installed.LanguageError(language).Error())
	}
	links := installed.LocalLinks(v.installed.Open)
	_, s, failure := v.installed.LoadTarget(src.Name, src.Text, language, links, v.isUnused)
	if failure != nil {
		return core.Result{Failure: failure}
	}
	if err := v.acquire(); err != nil {
		return script.Failed(Error, err.Error())
	}
	s.Watch(v.request.IsAbandoned)
	s.TimeZones.Trial = v.v
	t := rowTrial{s: s, v: v.v}
	total, names := 0, v.v.Names()
	for i, c := range s.Collections {
		number := slices.Index(names, c.Name)
		if !c.Converts || number < 0 || len(src.Text) == 0 {
			continue
		}
		total += v.v.Len(number)
		if t.next == "" && (name == "" || name == c.Name) {
			if failure := t.try(i, number, string(from)); failure != nil {
				return core.Result{Failure: failure}
			}
			name, from = "", nil
		}
	}
	answer := map[string]any{
		"rows": t.rows, "total": total, "builds": len(neededBuilds(v.v, v.s, s)),
		"replaces": hex.EncodeToString(v.installed.Hash[:]), "language": v.installed.Language,
	}
	if slices.Contains(names, buildsName) {
		answer["building"] = true
	}
	if len(s.Services) > 0 {
		answer["services"] = strings.Join(s.Services, " ")
	}
	if len(s.Routes.Webhooks) > 0 {
		answer["webhooks"] = strings.Join(s.Routes.Webhooks, " ")
	}
	if t.next != "" {
		answer["next"] = t.next
	}
	return reply(answer)
}

// rowTrial is one page of a trial.
type rowTrial struct {
	s     *script.Script // the new version
	v     *state.View
	rows  int
	steps int64
	next  string // the cursor, once the page is full
}

// try converts the rows of a map from a key on, until the page is full. The map has one number in
// the script and another in the view.
func (t *rowTrial) try(inScript, inView int, from string) *core.Failure {
	name := t.s.Collections[inScript].Name
	for page := []state.Pair(nil); from != state.BehindRank; {
		page, from = rowsOfStep(page[:0], t.v, inView, from)
		for _, p := range page {
			if t.steps >= trialSteps {
				t.next = name + ":" + hex.EncodeToString(script.Raw(p.Key))
				return nil
			}
			if _, f := t.s.Convert(inScript, p); f != nil {
				return script.Failed(f.Code, fmt.Sprintf("the row %s of '%s' cannot be converted: %s",
					script.ShownKey(p.Key), name, f.Message)).Failure
			}
			t.rows, t.steps = t.rows+1, t.steps+t.s.Used().Steps
		}
	}
	return nil
}
