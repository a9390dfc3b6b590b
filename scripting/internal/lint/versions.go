package lint

import (
	"fmt"
	"slices"

	"github.com/tidelock-raft/tidelock/scripting/internal/bundle"
	"github.com/tidelock-raft/tidelock/scripting/internal/language"
	"github.com/tidelock-raft/tidelock/scripting/lua"
	"github.com/tidelock-raft/tidelock/scripting/value/reserved"
)

// NameVersions returns the errors of loading a script in a version of the language. One about an
// option that a version up to newest has added names that version. The interpreter cannot say so,
// because its messages are replicated.
func NameVersions(errs []*bundle.ScriptError, version, newest uint32) []*bundle.ScriptError {
	errs = slices.Clone(errs)
	for i, err := range errs {
		function, option, ok := reserved.RefusedOption(err.Message)
		for later := version + 1; ok && later <= newest; later++ {
			g := language.SignatureIn(&language.Signature{Name: function}, lua.RulesOf(later))
			if g != nil && slices.Contains(g.Options, option) {
				errs[i] = &bundle.ScriptError{File: err.File, Line: err.Line, Message: fmt.Sprintf(
					"%s: the option %s needs version %d of the language", function, option, later)}
				break
			}
		}
	}
	return errs
}
