package access

import "strings"

// This file has all code that reads Record.Action. The trail is replicated state, and a record has
// no field for its kind, so these texts must never change.

// EvalNote begins the Record.Action of an evaluation, which any reader may cause.
const EvalNote = "script eval "

// CreatedToken returns the ID of the token whose creation r records, if it records one.
func (r Record) CreatedToken() (id string, ok bool) {
	if r.Failure != "" || !strings.HasPrefix(r.Action, string(CreateToken)+" ") {
		return "", false
	}
	return r.Action[strings.LastIndexByte(r.Action, ' ')+1:], true
}

func (r Record) isEval() bool { return strings.HasPrefix(r.Action, EvalNote) }

// isProvisioning reports whether a record is of a machine that was created like a template, or of
// its drop. No record from below feature level 7 is.
func (r Record) isProvisioning() bool {
	return strings.HasPrefix(r.Action, "machine ") && strings.Contains(r.Action, "--like ")
}
