package bundle

// Severity says what follows from a warning that no comment silences.
type Severity uint8

// The severities.
const (
	// Advice is a probable mistake, or one for which the call fails. It fails check --strict.
	Advice Severity = iota
	// Mistake is sure to give wrong data, or to fail a call that was right in an earlier version of
	// the language. From version 13 on it is an error, so its rule must Doubt what may be right.
	Mistake
	// Note names right code whose meaning a version of the language has changed. It fails nothing.
	Note
	// Deleted is the name of a rule that no longer exists. A comment may still have it.
	Deleted
)

// Severities has the name of each warning about a script. A name never changes its meaning, since
// comments and programs refer to it. Its message says what is wrong, and what to change.
var Severities = map[string]Severity{
	"decimal-compared":   Mistake,
	"entry-as-key":       Mistake,
	"ignored-annotation": Mistake,
	"frozen-variable":    Mistake,
	"ignored-argument":   Mistake,
	"lost-change":        Mistake,
	"lost-cursor":        Mistake,
	"misplaced-option":   Mistake,
	"repeated-key":       Mistake,
	"string-field":       Mistake,
	"unbounded-remove":   Mistake,
	"unknown-option":     Mistake,
	"written-nil":        Mistake,

	"caught-error":      Advice,
	"day-or-weekday":    Advice,
	"empty-index":       Advice,
	"key-type":          Advice,
	"late-declaration":  Advice,
	"missing-field":     Advice,
	"moved-webhook":     Advice,
	"new-argument":      Advice,
	"nil-prefix":        Advice,
	"not-a-table":       Advice,
	"not-in-query":      Advice,
	"not-utf8":          Advice,
	"old-zones":         Advice,
	"optional-nil":      Advice,
	"partial-index":     Advice,
	"retried-draw":      Advice,
	"same-name":         Advice,
	"series-ends":       Advice,
	"shared-ids":        Advice,
	"shared-webhook":    Advice,
	"true-null":         Advice,
	"unapplied-default": Advice,
	"undeclared-field":  Advice,
	"undeclared-value":  Advice,
	"undefined-name":    Advice,
	"unknown-ignore":    Advice,
	"unknown-type":      Advice,
	"unused-collection": Advice,
	"unused-nulls":      Advice,
	"unwritten-field":   Advice,
	"wait-returns":      Advice,
	"zone-at-load":      Advice,

	"failing-return": Note,
	"guarded-query":  Note,
	"undone-webhook": Note,
	"untyped-bound":  Note,

	"dropped-nulls":     Deleted,
	"hidden-rows":       Deleted,
	"kept-delivery":     Deleted,
	"logged-cookie":     Deleted,
	"nil-bound":         Deleted,
	"open-route":        Deleted,
	"optional-bound":    Deleted,
	"public-random":     Deleted,
	"repeated-migrate":  Deleted,
	"repeated-rollback": Deleted,
	"unchecked-types":   Deleted,
}

// SeverityOf returns the severity of a warning.
func SeverityOf(w *ScriptError) Severity {
	if w.isInDoubt {
		return Advice
	}
	return Severities[w.name]
}

// Doubt makes a warning Advice, because its rule has met a form that right code has too.
func Doubt(w *ScriptError) { w.isInDoubt = true }
