package scripting

import (
	"bytes"
	"crypto/rand"
	"slices"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting/internal/installed"
	"github.com/tidelock-raft/tidelock/scripting/internal/language"
	"github.com/tidelock-raft/tidelock/scripting/internal/requests"
	"github.com/tidelock-raft/tidelock/scripting/internal/script"
	"github.com/tidelock-raft/tidelock/scripting/internal/state"
	"github.com/tidelock-raft/tidelock/scripting/lua"
	"github.com/tidelock-raft/tidelock/scripting/value"
	names "github.com/tidelock-raft/tidelock/scripting/value/reserved"
)

// Seed is a secret of 32 bytes from which a machine derives the key of state.random and, from
// version 13 of the language on, of math.random and ctx.random. The key becomes the hash of the old
// key and the seed, so a seed that is known does not reveal a key that is not.
type Seed [requests.SeedBytes]byte

// seedLanguage is the first version of the language with state.random.
const seedLanguage = 8

// EncodeSeed makes the command that changes the key of state.random, with a seed from crypto/rand.
// Leaders propose it in each new term, and every hour.
func EncodeSeed() []byte {
	data, _ := EncodeCall(names.Seed, newSeed()) // it is short
	return data
}

// WithSeed replaces the seed of a command. It returns a command without a seed unchanged. It is
// for tests and simulations, which have to be repeatable.
func WithSeed(command []byte, seed Seed) []byte {
	rest, libraries := names.CutLibraries(command)
	name, a, ok := requests.OpenReserved(rest)
	if !ok || names.SeedAt(name) == 0 || a.Left() < names.SeedAt(name) {
		return command
	}
	r := &a.Call().R
	for range names.SeedAt(name) {
		if r.Skip() != nil {
			return command
		}
	}
	before, after := rest[:max(r.Pos()-len(seed), 0)], rest[r.Pos():]
	return names.WithLibraries(slices.Concat(before, seed[:], after), libraries)
}

// Draws reports whether the running script needs a Seed. It may be called from any goroutine.
// The function passed to OnTimer is called after the result has changed.
func (m *Machine) Draws() bool { return m.installed.Load().Draws }

func newSeed() []byte {
	seed := make([]byte, len(Seed{}))
	rand.Read(seed) // it never fails
	return seed
}

// encodeInstalling is EncodeCall for a command that installs src. It adds a seed if the script may
// need one.
func encodeInstalling(name string, src Source, language uint32, more ...any) ([]byte, error) {
	args := append([]any{src.Name, src.Text, language}, more...)
	if needsSeed(src, language) {
		args = append(args, newSeed())
	}
	if name == names.Push && language == OldestLanguage { // it keeps the language that runs
		language = NewestLanguage
	}
	command, err := EncodeCall(name, args...)
	return withLibraries(command, src, language), err
}

// needsSeed reports whether a script may need a seed in a version of the language. Plans need none.
func needsSeed(src Source, version uint32) bool {
	return version >= seedLanguage && version < requests.PlanMark &&
		(bytes.Contains(src.Text, []byte("state.random")) ||
			language.MayDraw(src.Text, lua.RulesOf(version)))
}

// upgradeHasSeed reports whether @upgrade to a version of the language may end with a seed.
func upgradeHasSeed(language uint32) bool {
	return language < requests.PlanMark && lua.RulesOf(language).SecretRandom
}

// readSeed reads the seed that may end a command for a version of the language. It returns nil
// without one.
func readSeed(a *requests.Arguments, language uint32) []byte {
	if a.Left() <= 0 || language < seedLanguage || !installed.KnowsLanguage(language) {
		return nil
	}
	seed := a.Hash() // which has the same length
	return seed[:]
}

// reseed executes @seed. Its result is whether the state has a key.
func reseed(space *state.Space, a *requests.Arguments) core.Result {
	seed := a.Hash()
	if failure := a.End(); failure != nil {
		return core.Result{Failure: failure}
	}
	hasKey := script.Reseed(space, seed[:])
	space.Commit()
	return core.Result{Value: value.AppendBool(nil, hasKey)}
}

// isSeed reports whether a command is one of EncodeSeed.
func isSeed(command []byte) bool {
	name, a, ok := requests.OpenReserved(command)
	if !ok || name != names.Seed {
		return false
	}
	a.Hash()
	return a.End() == nil
}
