package lint

import (
	"fmt"
	"slices"

	"github.com/tidelock-raft/tidelock/core/quote"
	"github.com/tidelock-raft/tidelock/scripting/internal/bundle"
	"github.com/tidelock-raft/tidelock/scripting/internal/language"
	"github.com/tidelock-raft/tidelock/scripting/lua"
)

var refusedOption = quote.Pattern(`^([\w.]+) has no option '(\w+)'`)

// NameVersions returns the errors of loading a script in a version of the language. One about an
// option that a version up to newest has added names that version. The interpreter cannot say so,
// because its messages are replicated.
func NameVersions(errs []*bundle.ScriptError, version, newest uint32) []*bundle.ScriptError {
	errs = slices.Clone(errs)
	for i, err := range errs {
		found := refusedOption().FindStringSubmatch(err.Message)
		for later := version + 1; found != nil && later <= newest; later++ {
			g := language.SignatureIn(&language.Signature{Name: found[1]}, lua.RulesOf(later))
			if g != nil && slices.Contains(g.Options, found[2]) {
				errs[i] = &bundle.ScriptError{File: err.File, Line: err.Line, Message: fmt.Sprintf(
					"%s: the option %s needs version %d of the language", found[1], found[2], later)}
				break
			}
		}
	}
	return errs
}
