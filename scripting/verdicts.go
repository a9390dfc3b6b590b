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

const (
	// maxQuickBytes is the size of the largest script that a leader waits for Vet to read. Vet takes
	// up to 3 ms for a KiB, and the leader sends no heartbeats meanwhile.
	maxQuickBytes = 16 << 10
	// maxVerdicts limits verdictRegistry.
	maxVerdicts = 64
)

// verdictRegistry has the last results of Vet for all machines, since a push sends its script
// several times, and perhaps to thousands of them.
var verdictRegistry verdicts

type verdicts struct {
	mu  sync.Mutex
	all map[verdictKey]*verdict
}

type verdictKey struct {
	file     string
	hash     [sha256.Size]byte
	language uint32
}

// verdict is the result of Vet for a script.
type verdict struct {
	refusal func() error // waits for the result
	isQuick bool

	isStarted, isDone atomic.Bool // by IsVetting
}

// IsVetting reports whether Admit would have to wait for Vet to read a large script. It then lets
// that run in the background, so a leader should answer that it is busy. It may be called from any
// goroutine.
func (m *Machine) IsVetting(command []byte) bool {
	v := verdictOn(m.installed.Load(), command)
	if v == nil || v.isQuick || v.isDone.Load() {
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
	case name == names.Prepare:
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
	if v := r.all[key]; v != nil {
		return v
	}
	if r.all == nil || len(r.all) == maxVerdicts {
		r.all = map[verdictKey]*verdict{}
	}
	src.Text = bytes.Clone(src.Text) // it may be a part of the command
	r.all[key] = &verdict{
		refusal: sync.OnceValue(func() error { return Vet(src, language) }),
		isQuick: len(src.Text) <= maxQuickBytes,
	}
	return r.all[key]
}
