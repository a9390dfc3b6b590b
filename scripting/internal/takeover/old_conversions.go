package takeover

import (
	"fmt"
	"strings"

	"github.com/tidelock-raft/tidelock/scripting/internal/installed"
	"github.com/tidelock-raft/tidelock/scripting/internal/script"
	"github.com/tidelock-raft/tidelock/scripting/internal/state"
	"github.com/tidelock-raft/tidelock/scripting/internal/stored"
	"github.com/tidelock-raft/tidelock/scripting/value"
)

// This file only replays the entries of release 0.9 and earlier, and serves a cluster that has not
// run cluster upgrade. Its results must never change. change.go has the present rules.

// unconverted returns why s cannot be pushed over another script: it would read rows of two forms.
// It returns an empty string if it can.
func unconverted(s, other *script.Script, space *state.Space) string {
	for i, name := range space.Names() {
		name, ok := strings.CutSuffix(name, script.Converting)
		number := s.Number(name)
		isUnfinished := ok && space.Live().Len(i) > 0
		lacksConvert := number >= 0 && !s.Collections[number].Converts
		switch {
		case !isUnfinished || !lacksConvert || stored.IsRollback(s, other):
		case s.Rules.ChecksHidden && other.Number(name) < 0: // no step converts a hidden map
			return fmt.Sprintf("the rows of '%s' were not all converted when a version dropped it; "+
				"this version needs convert.%s", name, name)
		default:
			return fmt.Sprintf("the rows of '%s' are not all converted yet; wait until script show lists "+
				"no conversion, or keep convert.%s in this version", name, name)
		}
	}
	return ""
}

// beginConversions sets the cursors of s, which replaces the script other, in a space that is
// arranged for it. A push starts over. A rollback stops the steps, unless those of s had not ended:
// these continue after the rows that either version has converted.
func beginConversions(s, other *script.Script, space *state.Space) {
	live := space.Live()
	for _, c := range s.Companions {
		if c.What != script.Converting {
			continue
		}
		was, isUnfinished := s.ConversionIn(live, c.At)
		var next []byte
		switch {
		case live.Len(c.Of) == 0:
		case !stored.IsRollback(s, other) && isUnfinished:
			earlier := append(was.Earlier, was.Next)
			next = script.Conversion{Earlier: earlier[max(0, len(earlier)-installed.MaxPast):]}.Encode()
		case !stored.IsRollback(s, other):
			next = script.Conversion{}.Encode()
		case other.Number(s.Collections[c.Of].Name) < 0: // the cursor is not one of other
			continue
		case len(was.Earlier) > 0:
			n := len(was.Earlier) - 1
			next = script.Conversion{Next: max(was.Next, was.Earlier[n]), Earlier: was.Earlier[:n]}.Encode()
		}
		space.Set(c.At, s.Single, next)
		if next == nil {
			ForgetMarks(s, space, c.Of, state.BehindRank)
		} else if at, ok := s.Companion(c.Of, script.Written); ok && !stored.IsRollback(s, other) {
			lowerMarks(space, at, min(other.Version, s.Version-1))
		}
	}
}

// lowerMarks limits the versions in a companion script.Written. After a rollback it may name the
// version that is pushed, which has written nothing yet.
func lowerMarks(space *state.Space, at, most int) {
	script.Walk(space.Live(), at, func(p state.Pair) {
		if script.VersionIn(p.Val) > most {
			space.Set(at, script.Raw(p.Key), value.AppendNumber(nil, float64(most)))
		}
	})
}
