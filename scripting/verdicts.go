package scripting

import (
	"bytes"
	"crypto/sha256"
	"sync"
	"sync/atomic"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting/internal/installed"
	"github.com/tidelock-raft/tidelock/scripting/internal/requests"
	"github.com/tidelock-raft/tidelock/scripting/internal/script"
	names "github.com/tidelock-raft/tidelock/scripting/value/reserved"
)

// maxVerdicts limits each generation of verdictRegistry.
const maxVerdicts = 64

// verdictRegistry has the last results of Vet for all machines, since a push sends its script
// several times, and perhaps to thousands of them.
var verdictRegistry verdicts

// verdicts has two generations, so that Admit still finds the verdict that IsVetting has just seen.
type verdicts struct {
	mu           sync.Mutex
	newer, older map[verdictKey]*verdict
}

type verdictKey struct {
	file     string
	hash     [sha256.Size]byte
	language uint32
}

// verdict is the result of Vet for a script.
type verdict struct {
	refusal func() error // waits for the result

	isStarted, isDone atomic.Bool // by IsVetting
}

// IsVetting reports whether Admit would have to wait for Vet. It then lets that run in the
// background, so a leader should answer that it is busy: it sends no heartbeats while it waits, and
// the size of a script does not bound the time. It may be called from any goroutine.
func (m *Machine) IsVetting(command []byte) bool {
	v := verdictOn(m.installed.Load(), command)
	if v == nil || v.isDone.Load() {
		return false
	}
	if !v.isStarted.Swap(true) {
		go func() { // ends by the limits of loading and of the checker
			_ = v.refusal()
			v.isDone.Store(true)
		}()
	}
	return true
}

// admitScript refuses a command whose script Vet refuses.
func admitScript(running *installed.Script, command []byte) *core.Failure {
	if v := verdictOn(running, command); v != nil && v.refusal() != nil {
		return script.Failed(Refused, v.refusal().Error()).Failure
	}
	return nil
}

// verdictOn returns the verdict on a push or an upgrade, on their plans, and on the builds for a
// push. It is nil for other commands, such as a rollback, or @install, which also makes copies.
func verdictOn(running *installed.Script, command []byte) *verdict {
	name, a, ok := requests.OpenReserved(command)
	var src Source
	var language uint32
	switch {
	case !ok:
		return nil
	case name == names.Push && !requests.BringsEarlier(name, *a):
		src, language = requests.ReadTarget(a)
	case name == names.Prepare && !requests.NeedsLedger(name, *a):
		src, _, language = a.File(), a.Hash(), requests.ReadPreparedLanguage(a)
	case name == names.Upgrade:
		if language, _ = requests.Planned(name, a.Whole()); language > running.Language {
			src = Source{Name: running.Name + ".lua", Text: running.Text}
		}
	}
	language = max(language, running.Language)
	if !a.IsValid() || len(src.Text) == 0 || language < vettedLanguage {
		return nil
	}
	return verdictRegistry.find(src, language)
}

func (r *verdicts) find(src Source, language uint32) *verdict {
	key := verdictKey{src.Name, sha256.Sum256(src.Text), language}
	r.mu.Lock()
	defer r.mu.Unlock()
	if v := r.newer[key]; v != nil {
		return v
	}
	v := r.older[key]
	if v == nil {
		src.Text = bytes.Clone(src.Text) // it may be a part of the command
		v = &verdict{refusal: sync.OnceValue(func() error { return Vet(src, language) })}
	}
	if r.newer == nil || len(r.newer) == maxVerdicts {
		r.newer, r.older = map[verdictKey]*verdict{}, r.newer
	}
	r.newer[key] = v
	return v
}
