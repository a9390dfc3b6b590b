package script

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/tidelock-raft/tidelock/cli/internal/connect/fleet"
	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting"
)

// A machine that was created with a version has none before it in its history. A rollback takes
// these from the history of its template, or else of a machine that the pattern matches, and adds
// them to the machine's own. It does so for all machines before the first goes back and forgets the
// newer versions. So a rollback can be repeated after an interruption.

// keptScripts has what the machines have kept, as of the first time that a rollback has read each.
// It is safe for concurrent use.
type keptScripts struct {
	lock      fleet.Lock
	histories map[string][]answer // by machine, beginning with the running script
	sources   map[any][]byte      // by hash
	unread    map[string]error    // by machine
}

func newKeptScripts() *keptScripts {
	return &keptScripts{
		lock: fleet.NewLock(), histories: map[string][]answer{}, sources: map[any][]byte{},
		unread: map[string]error{},
	}
}

// scriptsOf returns the running script and those of its history.
func scriptsOf(running answer) []answer {
	return append([]answer{running}, running.list("history")...)
}

// sourcesOf returns scripts with their sources. It asks the machine of s for those that it lacks.
func (k *keptScripts) sourcesOf(
	ctx context.Context, s session, running answer, scripts []answer,
) (all []scripting.Earlier, _ error) {
	for _, one := range scripts {
		text, err := k.source(ctx, s, one)
		if err != nil {
			return nil, err
		}
		e := scripting.Earlier{
			Source:   scripting.Source{Name: fmt.Sprint(running["name"], ".lua"), Text: text},
			Language: uint32(one.number("language")),
		}
		for _, l := range one.list("libraries") {
			e.Libraries = append(e.Libraries, core.LibraryStatus{
				Name: fmt.Sprint(l["name"]), Version: int(l.number("version")), Hash: fmt.Sprint(l["hash"]),
			})
		}
		all = append(all, e)
	}
	return all, nil
}

// source does not hold the lock during its query, because a silent machine would hold up all.
func (k *keptScripts) source(ctx context.Context, s session, script answer) ([]byte, error) {
	release := k.lock.Hold()
	text, ok := k.sources[script["hash"]]
	release()
	if ok {
		return text, nil
	}
	source, err := s.sourceOf(ctx, script)
	if err != nil {
		return nil, err
	}
	defer k.lock.Hold()()
	k.sources[script["hash"]] = []byte(source)
	return k.sources[script["hash"]], nil
}

// remember keeps the history of a machine and its sources.
func (k *keptScripts) remember(ctx context.Context, s session, name string, running answer) error {
	running = maps.Clone(running)
	delete(running, "source")
	if _, err := k.sourcesOf(ctx, s, running, scriptsOf(running)); err != nil {
		return err
	}
	defer k.lock.Hold()()
	if k.histories[name] == nil {
		k.histories[name] = scriptsOf(running)
	}
	return nil
}

// historyOf returns the scripts of a machine, which it reads at most once. A machine that is
// dropped has none.
func (k *keptScripts) historyOf(ctx context.Context, c *change, name string) ([]answer, error) {
	for {
		release := k.lock.Hold()
		scripts := k.histories[name]
		err, isUnread := k.unread[name]
		release()
		if scripts != nil || isUnread {
			return scripts, err
		}
		err = inSession(c.options.OfMachine(name), func(s session) error {
			running, err := s.running(ctx)
			if err != nil {
				return err
			}
			return k.remember(ctx, s, name, running)
		})
		if err != nil {
			if errors.Is(err, core.ErrNoMachine) {
				err = nil
			}
			release = k.lock.Hold()
			k.unread[name] = err
			release()
		}
	}
}

// predecessor returns the script that another has replaced in a history, or nil.
func predecessor(history []answer, script answer) answer {
	at := slices.IndexFunc(history, func(s answer) bool { return s["hash"] == script["hash"] })
	for i := at; i >= 0 && i < len(history); i++ {
		if history[i].number("version") < script.number("version") {
			return history[i]
		}
	}
	return nil
}

// borrow returns the script that comes before the oldest one of a machine, or nil. In this order,
// that is
//
//  1. the one that it has replaced in the machine's template;
//  2. the highest that it has replaced in a machine that the pattern matches, because another of
//     them may have skipped a version;
//  3. one of the template whose version is lower by 1. The template has then gone back already, and
//     no version with a function rollback can lie in between.
func (b *rollingBack) borrow(
	ctx context.Context, c *change, template string, name any, oldest answer,
) (found answer, err error) {
	var ofTemplate []answer
	if template != "" {
		if ofTemplate, err = b.kept.historyOf(ctx, c, template); err != nil && !core.IsDenied(err) {
			return nil, fmt.Errorf("read the earlier versions from the template %s: %w", template, err)
		}
	}
	if found = predecessor(ofTemplate, oldest); found != nil {
		return found, nil
	}
	for _, m := range b.matched() {
		history, _ := b.kept.historyOf(ctx, c, m.Name) // its own line has the error
		if p := predecessor(history, oldest); p.number("version") > found.number("version") {
			found = p
		}
	}
	for _, s := range ofTemplate {
		if found == nil && ofTemplate[0]["name"] == name &&
			s.number("version") == oldest.number("version")-1 {
			found = s
		}
	}
	if found == nil && err != nil {
		return nil, &core.Failure{Code: scripting.NoHistory, Message: fmt.Sprintf("the machine has kept "+
			"no earlier version, and its template %s cannot be read: %s", template,
			exit.BodyOf(err).Message)}
	}
	return found, ctx.Err()
}

func (b *rollingBack) matched() []*fleet.Machine {
	if b.rollout.fleet == nil {
		return nil
	}
	return b.rollout.fleet.Machines
}

// extendHistory adds scripts to the history of a machine.
func (b *rollingBack) extendHistory(
	ctx context.Context, c *change, running answer, scripts []answer,
) error {
	from, err := running.hash("hash")
	if err != nil {
		return err
	}
	sources, err := b.kept.sourcesOf(ctx, c.session, running, scripts)
	for i := 0; i < len(sources) && err == nil; i++ {
		for range maxPlans { // a client without a session repeats nothing
			data, encodeErr := scripting.EncodeHistory(sources[i], from)
			if _, err = c.command(ctx, data, encodeErr); !errors.Is(err, core.ErrUnknownOutcome) {
				break
			}
		}
	}
	return err
}
