package importer

import (
	"bytes"
	"fmt"
	"slices"
	"strings"

	"github.com/tidelock-raft/tidelock/cli/internal/input/rowfile"
	"github.com/tidelock-raft/tidelock/core/quote"
)

// claims finds the parameters that are not for the owner or the key, when values are passed by
// their fields. A row claims a parameter, and all later ones, if its record has a field of that
// name which equals neither its owner nor its key. A claim holds for every row of the file.
type claims struct {
	claimed  int   // so many parameters at the end are claimed
	claiming votes // the rows that claim that many

	identities []string // the columns for the owner and the key
	// filling counts the rows by the number of parameters that their owner and key would fill if
	// no other row claimed any.
	filling map[int]int
}

// add takes note of a row and its record.
func (cl *claims) add(c *command, row, record []field, line int) {
	given := slices.DeleteFunc(slices.Clone(row), func(f field) bool {
		return f.isIgnored || !isIdentity(f)
	})
	if len(given) == 0 {
		return
	}
	var claim sighting
	leading, claimed := len(c.Parameters), 0
	for _, f := range record {
		at := slices.Index(c.Parameters, f.Name)
		if at < 0 || f.isIgnored {
			continue
		}
		leading = min(leading, at)
		isEqual := func(o field) bool { return bytes.Equal(o.Value, f.Value) }
		if n := len(c.Parameters) - at; n > claimed && !slices.ContainsFunc(given, isEqual) {
			claimed, claim = n, sighting{line, f.column[len(innerPrefix):], f.Name}
		}
	}
	if claimed > cl.claimed {
		cl.claimed, cl.claiming = claimed, votes{}
	}
	if claimed == cl.claimed {
		cl.claiming.add(claim)
	}
	var unnamed []string
	for _, f := range given {
		if !slices.Contains(c.Parameters, f.Name) {
			unnamed = append(unnamed, f.column)
		}
	}
	cl.filling[min(leading, len(unnamed))]++
	if len(unnamed) > len(cl.identities) {
		cl.identities = unnamed
	}
}

// check returns an error if more rows would lose their owner or key than have the claiming field.
// One row with a further field id must not leave id empty in all other rows.
func (cl *claims) check(c *command) error {
	unclaimed, changed := len(c.Parameters)-cl.claimed, 0
	for filled, rows := range cl.filling {
		if filled > unclaimed {
			changed += rows
		}
	}
	if changed <= cl.claiming.rows {
		return nil
	}
	claim, displaced := cl.claiming.first, cl.identities[unclaimed:]
	return &rowfile.LineError{Line: claim.line, Err: fmt.Errorf(
		"the parameter %[2]s of %[3]s would get value.%.64[1]s in this row, but the %[5]s in %[4]d "+
			"other rows. To pass the %[5]s in every row, add --ignore %[6]s; to leave %[2]s empty in "+
			"those rows, add --ignore %[7]s",
		claim.field, claim.target, c.Signature(), changed, displaced[0],
		quote.Shell(innerPrefix+claim.field), strings.Join(displaced, " --ignore "))}
}
