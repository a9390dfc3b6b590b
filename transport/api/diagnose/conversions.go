package diagnose

var causeConversionStopped = declareCause(cause{
	name: "conversion_stopped", severity: Warning, page: "docs/scripts/change.md",
	scope:   ofMachine,
	meaning: "The conversion of rows after a push has stopped.",
})

// stoppedConversions detects maps whose conversion has failed for a row. That is replicated state,
// so the leader's report stands for all. It has no key, which not all readers of a status may see.
func stoppedConversions(v *View) (list []Finding) {
	if v.Leader == nil || v.Leader.Node.Status == nil {
		return nil
	}
	for _, name := range v.Leader.Node.Status.StoppedConversions {
		f := finding(Warning, causeConversionStopped, v.answered(),
			"the conversion of %s has stopped at a row that fails or does not fit", name)
		f.advise(look("raft-client script show").saying("print the row and the error"),
			do(actFixScript, "set or delete the row by a command, or push a version whose convert.%s "+
				"accepts it; if the error is machine-full, raise the size limit instead; if it is "+
				"memory-full, do as it says", name))
		list = append(list, f)
	}
	return list
}
