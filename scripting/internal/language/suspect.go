package language

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/tidelock-raft/tidelock/scripting/internal/bundle"
	"github.com/tidelock-raft/tidelock/scripting/internal/script"
	"github.com/tidelock-raft/tidelock/scripting/internal/state"
	"github.com/tidelock-raft/tidelock/scripting/lua"
)

const (
	// repeatAfter is how often a warning arises at one place before it is printed again.
	repeatAfter = 10_000
	// checkedMisses is the number of lookups without a row that an interpreter checks at first. After
	// that it checks one in as many.
	checkedMisses = 256
)

// suspicions prints the warnings that only a running script shows, as lines of its output. They are
// not replicated, so nothing here may charge, fail or call the script.
type suspicions struct {
	text    []byte // of the script
	ignores *bundle.Ignores
	counts  map[[2]string]int // by name and place
	misses  int
	keys    int      // calls of checkKey
	key     []byte   // scratch space
	types   []uint16 // see typesSeen
}

// warn prints a warning about a place, "file:line", unless it has lately or a comment silences it.
func (u *suspicions) warn(s *interpreter, name, place string, message func() string) {
	if s.Printer == nil || s.function == "" {
		return
	}
	if u.counts == nil {
		ignores := bundle.IgnoresOf("", u.text)
		u.counts, u.ignores = map[[2]string]int{}, &ignores
	}
	place = strings.TrimSuffix(place, ":")
	key := [2]string{name, place}
	if u.counts[key]++; u.counts[key]%repeatAfter != 1 {
		return
	}
	file, number, _ := strings.Cut(place, ":")
	line, _ := strconv.Atoi(number)
	w := bundle.Warn(name, file, line, script.WarningPrefix+message())
	if !u.ignores.Silences(w) && s.isHeard() {
		s.output(script.Output{Place: place, Text: w.Message, Warning: name})
	}
}

// noteIgnored implements lua.VM.OnIgnored.
func (s *interpreter) noteIgnored(f *lua.Frame, function string, argument int) {
	s.suspicions.warn(s, IgnoredArgument, f.Where(), func() string {
		return signatureOf(function, &s.Rules).Ignoring(argument)
	})
}

// noteOptions warns of the keys of a table that are no options of a function that ignores them.
func (s *interpreter) noteOptions(f *lua.Frame, function string, t *lua.Table) {
	known := optionsOf(function, &s.Rules)
	for k := range t.All {
		if !k.IsString() || !slices.Contains(known, k.Text()) {
			s.suspicions.warn(s, UnknownOption, f.Where(), func() string {
				return fmt.Sprintf("%s has no option '%s'; there is %s", function, shownValue(k),
					strings.Join(known, ", "))
			})
			return
		}
	}
}

// checkMiss warns of a key without a row, if the same digits as the other type of key have one.
func (u *suspicions) checkMiss(s *interpreter, f *lua.Frame, number int, k lua.Value) {
	if s.Printer != nil && isSampled(&u.misses) {
		u.checkDigits(s, f, number, k)
	}
}

// checkKey is checkMiss for a method that does nothing without a row, and has encoded k as key.
func (u *suspicions) checkKey(s *interpreter, f *lua.Frame, number int, k lua.Value, key []byte) {
	if s.Printer == nil || !isSampled(&u.keys) {
		return
	}
	if _, ok := state.Unrecorded(s.View).Get(number, key); !ok {
		u.checkDigits(s, f, number, k)
	}
}

// isSampled counts an event, and reports whether to check it; see checkedMisses.
func isSampled(n *int) bool {
	*n++
	return *n <= checkedMisses || *n%checkedMisses == 0
}

func (u *suspicions) checkDigits(s *interpreter, f *lua.Frame, number int, k lua.Value) {
	var other lua.Value
	var key []byte
	if k.IsNumber() {
		other = lua.String(strconv.FormatInt(int64(k.Float()), 10))
		key = state.StringKey([]byte(s.row), other.Text())
	} else if n, ok := script.IntegerOf(k.Text()); ok {
		other, key = lua.Number(float64(n)), state.IntegerKey([]byte(s.row), n)
	} else {
		return
	}
	if _, ok := state.Unrecorded(s.View).Get(number, key); ok { // no answer depends on it
		u.warn(s, "key-type", f.Where(), func() string {
			return fmt.Sprintf("'%s' has no row for this %s, but has one for the %s with its digits; "+
				"convert the key with tonumber or tostring", s.Collections[number].Name, k.TypeName(),
				other.TypeName())
		})
	}
}
