package loads

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/lab/whole"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/scripting/value"
)

// stampLanguage is the first version of the language that has libraries of plugins.
const stampLanguage = 8

// send sends a request of the machine through a node.
func (l *libraryLoad) send(id core.NodeID, r core.Request) (core.Reply, error) {
	ctx, cancel := context.WithTimeout(context.Background(), 2*time.Second)
	defer cancel()
	n, err := l.Host(id).Machine(ctx, l.machine.Name)
	if err != nil {
		return core.Reply{}, err
	}
	return n.Do(ctx, r)
}

// sendAnywhere is send through a random node.
func (l *libraryLoad) sendAnywhere(r core.Request) (core.Reply, error) {
	ids := l.answering()
	if len(ids) == 0 {
		return core.Reply{}, errors.New("no node runs")
	}
	return l.send(whole.Pick(l.World, ids...), r)
}

func (l *libraryLoad) encoded(data []byte, err error) []byte {
	l.Check(err)
	return data
}

// command sends a command. One that brings the library in must fail while a node lacks it.
func (l *libraryLoad) command(what string, data []byte, bringsLibrary bool) error {
	_, err := l.sendAnywhere(core.Request{Kind: core.RequestCommand, Data: data})
	l.Note("  %s, which brings the library in: %t: %.200v", what, bringsLibrary, err)
	if bringsLibrary && l.odd != 0 {
		kind := "failures"
		if strings.Contains(fmt.Sprint(err), fmt.Sprint("binary of node ", l.odd)) {
			kind = "refusals"
		}
		l.judge.Holds(kind, err != nil, "a %s has succeeded, and the binary of node %d %s", what, l.odd,
			l.program)
	}
	return err
}

// runningScript says whether the running script and the previous one have the library.
type runningScript struct {
	hash                   [sha256.Size]byte
	version                int
	hasLibrary, hadLibrary bool
}

func (l *libraryLoad) script() (s runningScript, err error) {
	reply, err := l.sendAnywhere(core.Request{
		Kind: core.RequestQuery, Level: core.Linearizable, Data: l.encoded(scripting.EncodeScript()),
	})
	if err != nil {
		return s, err
	}
	decoded, err := value.ToAny(reply.Result.Value)
	l.Check(err)
	answer := decoded.(map[string]any)
	if history := answer["history"].([]any); len(history) > 0 {
		s.hadLibrary = history[0].(map[string]any)["libraries"] != nil
	}
	s.version = int(answer["version"].(int64))
	s.hash, s.hasLibrary = sha256.Sum256([]byte(answer["source"].(string))), answer["libraries"] != nil
	return s, nil
}

// install pushes and uses scripts with or without the library, while there is no fault.
func (l *libraryLoad) install(haveLibrary []bool) {
	for _, hasLibrary := range haveLibrary {
		l.Await("a push", func() error { return l.tryPush(hasLibrary, false) })
		l.add()
	}
}

func (l *libraryLoad) push() { _ = l.tryPush(l.Rand.IntN(2) > 0, l.Rand.IntN(5) == 0) }

func (l *libraryLoad) tryPush(hasLibrary, isPlan bool) error {
	from, err := l.script()
	if err != nil {
		return err
	}
	text := whole.Stamping(from.version+1, hasLibrary)
	src := scripting.Source{Name: "stamping.lua", Text: []byte(text)}
	what, data := "push", l.encoded(scripting.EncodePushIn(src, from.hash, stampLanguage))
	if isPlan {
		what, data = "plan", l.encoded(scripting.EncodePlan(src, stampLanguage))
	}
	return l.command(what, data, hasLibrary && !from.hasLibrary)
}

func (l *libraryLoad) rollback() {
	if from, err := l.script(); err == nil {
		data := l.encoded(scripting.EncodeRollback(from.hash))
		_ = l.command("rollback", data, from.hadLibrary && !from.hasLibrary)
	}
}

func (l *libraryLoad) add() {
	for range 1 + l.Rand.IntN(4) {
		if l.command("add", l.encoded(scripting.EncodeCall("add")), false) != nil {
			return
		}
	}
}

// compare checks the state of the machine at each node, and returns the indexes of the answers.
func (l *libraryLoad) compare() (indexes []core.Index) {
	query := l.encoded(scripting.EncodeCall("words"))
	for _, id := range l.answering() {
		reply, err := l.send(id, core.Request{Kind: core.RequestQuery, Level: core.Stale, Data: query})
		if err != nil {
			continue
		}
		got := string(reply.Result.Value)
		l.judge.Holds("states", !strings.Contains(got, "wrong"), "node %d has %q", id, got)
		if want, isKnown := l.states[reply.Index]; isKnown {
			l.judge.Holds("comparisons", got == want, "node %d has %q at index %d, another had %q", id,
				got, reply.Index, want)
		}
		l.states[reply.Index], indexes = got, append(indexes, reply.Index)
	}
	l.Pass(0)
	return indexes
}
