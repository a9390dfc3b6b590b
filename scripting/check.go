package scripting

import (
	"cmp"
	"slices"
	"strings"

	"github.com/tidelock-raft/tidelock/scripting/internal/bundle"
	"github.com/tidelock-raft/tidelock/scripting/internal/installed"
	"github.com/tidelock-raft/tidelock/scripting/internal/lint"
	"github.com/tidelock-raft/tidelock/scripting/internal/script"
	"github.com/tidelock-raft/tidelock/scripting/internal/stored"
	"github.com/tidelock-raft/tidelock/scripting/value"
)

// Finding is an error or a warning about a line of a script.
type Finding struct {
	*ScriptError
	Warning bool // the script can run, but probably has a mistake
}

// Name returns the name of the rule, such as lost-change, with which the message ends in brackets.
// The comment "-- tidelock: ignore NAME" silences it. An error for which New refuses the script has
// no name.
func (f Finding) Name() string { return bundle.NameOf(f.ScriptError) }

// Check returns the errors for which New or Vet would refuse a script, and warnings, each with file
// and line. A syntax error hides the errors after it, and errors in the source hide those that only
// running it finds. The script is checked in NewestLanguage.
func Check(src Source) []Finding { return CheckIn(src, NewestLanguage) }

// CheckIn is Check for a version of the language. A version that this program does not run is an
// error without a line.
func CheckIn(src Source, language uint32) []Finding {
	if !installed.KnowsLanguage(language) {
		message := installed.LanguageError(language).Error()
		return []Finding{{&ScriptError{File: src.Name, Message: message}, false}}
	}
	src = BuiltInFor(src, language)
	var found []Finding
	add := func(problems []*ScriptError) {
		for _, problem := range problems {
			found = append(found, Finding{problem, false})
		}
	}
	links := installed.LocalLinks(openRegistered)
	program, err := installed.Compile(src.Name, src.Text, language, links)
	add(bundle.Problems(bundle.Explain(src.Name, src.Text, err)))
	if program != nil {
		s, err := program.Load()
		if s != nil || len(found) == 0 { // otherwise the error follows from those found already
			add(lint.NameVersions(bundle.Problems(err), language, NewestLanguage))
		}
		if s != nil {
			if err := checkLocalZones(src.Name, s); err != nil {
				add([]*ScriptError{err.ScriptError})
			}
			ignored, err := installed.BindTypes(s, src.Name, src.Text)
			add(bundle.Problems(err))
			for _, w := range warningsOf(s, src, ignored) {
				isError := language >= vettedLanguage && bundle.SeverityOf(w) == bundle.Mistake
				found = append(found, Finding{w, !isError})
			}
		}
	}
	slices.SortStableFunc(found, func(a, b Finding) int {
		return cmp.Or(strings.Compare(a.File, b.File), cmp.Compare(a.Line, b.Line),
			strings.Compare(a.Message, b.Message))
	})
	return slices.CompactFunc(found, func(a, b Finding) bool {
		return *a.ScriptError == *b.ScriptError
	})
}

// warningsOf returns the warnings about a script that no comment silences, including those of its
// row types.
func warningsOf(s *script.Script, src Source, ofRows []*ScriptError) []*ScriptError {
	d, ignored := installed.Describe(s, src.Text)
	subject := lint.Subject{Script: s, Text: src.Text, Description: d, Answer: fullAnswer()}
	ignores := bundle.IgnoresOf(src.Name, src.Text)
	return slices.DeleteFunc(slices.Concat(s.Warnings(), ignored, lint.Warnings(subject, src.Name),
		ofRows, bundle.Foreign(src.Name, src.Text), ignores.Unknown()), ignores.Silences)
}

// fullAnswer returns the first argument of a callback, with every field that it can have.
func fullAnswer() []byte {
	c := OutsideCall{Answer: new(""), Arguments: string(value.AppendArray(nil, 0))}
	c.Request.Method, c.IsTimeout = "GET", true
	call, _ := script.OpenCall(stored.CallbackOf(&c))
	return stored.CallbackOf(&c)[call.R.Pos():]
}

// Foreign returns a warning for each file of a script that has a string that is not valid UTF-8.
// The script can run, but the file was probably saved in another encoding. Check returns the same
// warnings.
func Foreign(src Source) []*ScriptError { return bundle.Foreign(src.Name, src.Text) }
