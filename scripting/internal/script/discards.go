package script

import (
	"slices"
	"strings"
)

// Discards names what a migration or a rollback may lose: COLLECTION, COLLECTION.FIELD,
// COLLECTION@expires, TimersName or OutboxName. A name includes all that it contains.
type Discards []string

// TimersName stands for the timers in Discards, and Everything for all that can be named.
const (
	TimersName = "@timers"
	Everything = "*"
)

// Has reports whether d includes a name.
func (d Discards) Has(name string) bool {
	return slices.ContainsFunc(d, func(one string) bool {
		rest, ok := strings.CutPrefix(name, one)
		return one == Everything || ok && (rest == "" || strings.ContainsRune(".[@", rune(rest[0])))
	})
}

// Difference is a row or a field that a function and its reverse have not restored.
type Difference struct {
	Name     string // as in Discards
	Was, Now string // stored values; empty: nil

	Order string // if set, the row has instead changed its place in this order; see RowStep.KeepsRank
}

// IsAddition reports whether the row or the field was missing.
func (d *Difference) IsAddition() bool { return d.Was == "" }
