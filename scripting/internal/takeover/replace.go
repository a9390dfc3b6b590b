package takeover

import (
	"slices"
	"strings"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting/internal/current"
	"github.com/tidelock-raft/tidelock/scripting/internal/installed"
	"github.com/tidelock-raft/tidelock/scripting/internal/requests"
	"github.com/tidelock-raft/tidelock/scripting/internal/script"
	"github.com/tidelock-raft/tidelock/scripting/internal/state"
	"github.com/tidelock-raft/tidelock/scripting/internal/stored"
)

// arrange numbers and sorts the collections of a space for s, which replaces the script other.
// Collections keep their rows. had names those that the machine has had.
func arrange(
	s, other *script.Script, space *state.Space, bound current.MigrationBound,
) (had []string, undo func(), _ *core.Failure) {
	had = space.Names()
	s.Succeed(other, false)
	if s.IsFirst {
		forgetValues(other, space)
		had, other = nil, installed.Blank(installed.OldestLanguage)
	}
	for _, c := range s.Collections {
		if i := other.Number(c.Name); i >= 0 && other.Collections[i].Single != c.Single {
			return nil, nil, script.Failed(installed.Refused, otherKind(c.Name)).Failure
		}
	}
	if why := misreadsHidden(s, other, space); why != "" {
		return nil, nil, script.Failed(installed.Refused, why).Failure
	}
	if why := orphans(s, other, space); why != "" {
		return nil, nil, script.Failed(installed.Refused, why).Failure
	}
	if why := unconverted(s, other, space); why != "" {
		return nil, nil, script.Failed(installed.Refused, why).Failure
	}
	if _, err := stored.UnknownZone(s, stored.ZoneRulesIn(space.Live())); err != nil {
		return nil, nil, script.Failed(installed.Refused, err.Error()).Failure
	}
	if failure := judgeOrders(s, other, space.Live(), bound.Room()); failure != nil {
		return nil, nil, failure
	}
	forgetCompanions(s, space)
	ForgetBuilds(space)
	unarrange, err := space.Arrange(s.Names())
	if err != nil {
		return nil, nil, script.Failed(installed.Refused, err.Error()).Failure
	}
	unsort := space.Reorder(s.Orders())
	return had, func() {
		unsort()
		unarrange()
	}, nil
}

// forgetCompanions empties the companions that s no longer declares, because they would not follow
// the changes of rows.
func forgetCompanions(s *script.Script, space *state.Space) {
	names, live := s.Names(), space.Live()
	for i, name := range space.Names() {
		declared, _, isCompanion := strings.Cut(name, script.CompanionMark)
		isDropped := isCompanion && !slices.Contains(names, name) && slices.Contains(names, declared)
		isNeededLater := strings.HasSuffix(name, script.DeletedRows) // to free rows, once declared again
		if !isDropped || isNeededLater {
			continue
		}
		script.Walk(live, i, func(p state.Pair) { space.Set(i, script.Raw(p.Key), nil) })
	}
}

// forgetValues deletes the initial values of an unused machine.
func forgetValues(s *script.Script, space *state.Space) {
	for i, c := range s.Collections {
		if c.Single {
			space.Set(i, s.Single, nil)
		}
	}
}

// BeginOutbox records the entry that first installs a script with a service.
func BeginOutbox(s *script.Script, space *state.Space, index core.Index) {
	if len(s.Services) == 0 {
		return
	}
	box := script.Outbox{View: space.Live(), Space: space, At: len(s.Collections) + len(s.Companions)}
	if _, _, ok := box.Origin(); !ok {
		box.SetOrigin(index, 0)
	}
}

// ZeroSeed returns a seed for a replacement of the script that is only tried.
func ZeroSeed() []byte { return make([]byte, requests.SeedBytes) }

// beginRandom gives a script that draws a key, before its migrate runs. seed may be nil.
func beginRandom(s *script.Script, space *state.Space, seed []byte) *core.Failure {
	switch {
	case !s.Draws:
	case seed != nil:
		script.Reseed(space, seed)
	case script.HasRandomKey(space.Live()):
	case s.Rules.SecretRandom:
		return script.Failed(installed.Refused, "the script draws random numbers, but the command has "+
			"no seed for them; push the script with a client of version 0.10 or later").Failure
	default:
		return script.Failed(installed.Refused, "the script uses state.random, but the command has no "+
			"seed for it; push the script with a client of version 0.4 or later, and spell the call "+
			"state.random()").Failure
	}
	return nil
}

// WithRandomKey adds script.RandomName to the names of collections, of which BuildsName stays last.
func WithRandomKey(all []string) []string {
	at := slices.Index(all, BuildsName)
	if at < 0 {
		at = len(all)
	}
	return slices.Insert(all, at, script.RandomName)
}

// LoadTarget loads a new version of the running script, an earlier one, or without a text the
// previous one. argument is a version of the language, or Earlier.Mark.
func LoadTarget(
	running *installed.Script, src requests.Source, argument uint32, k *installed.Links,
	isUnused func() bool,
) (*installed.Script, *script.Script, *core.Failure) {
	if language, ok := requests.EarlierLanguage(argument); ok {
		return running.LoadEarlier(src.Text, language, k, running.Version)
	}
	if !installed.KnowsLanguage(argument) {
		err := installed.LanguageError(argument)
		return nil, nil, script.Failed(installed.Refused, err.Error()).Failure
	}
	return running.LoadTarget(src.Name, src.Text, argument, k, isUnused)
}
