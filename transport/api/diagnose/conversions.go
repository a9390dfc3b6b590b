package diagnose

import "slices"

var causeConversionStopped = declareCause(cause{
	name: "conversion_stopped", severity: Warning, subject: subjectScripts,
	page:    "docs/scripts/change.md#schema-migration",
	scope:   ofMachine,
	meaning: "The conversion of rows after a push has stopped, or waits for free capacity.",
})

// stoppedConversions detects maps whose conversion has failed for a row, or waits for room. Only
// the leader continues a conversion, so its report stands for all. It has no key, which not all
// readers of a status may see.
func stoppedConversions(v *View) (list []Finding) {
	if v.Leader == nil || v.Leader.Node.Status == nil {
		return nil
	}
	s := v.Leader.Node.Status
	for _, name := range s.WaitingConversions {
		f := finding(Warning, causeConversionStopped, v.answered(),
			"the conversion of %s waits for free capacity, and then continues by itself", name)
		f.advise(look("tidelock script show").saying("print the progress"),
			do(actFixHost, "delete rows, or give the nodes more memory or disk space").at(f.Nodes...))
		list = append(list, f)
	}
	for _, name := range s.StoppedConversions {
		if slices.Contains(s.WaitingConversions, name) {
			continue
		}
		f := finding(Warning, causeConversionStopped, v.answered(),
			"the conversion of %s has stopped at a row that fails or does not fit", name)
		f.advise(look("tidelock script show").saying("print the row and the error"),
			do(actFixScript, "overwrite or delete the row by a command, or push a version whose "+
				"migration discards what the row loses; if the error is machine-full, raise the size "+
				"limit instead; if it is memory-full, do as it says"))
		list = append(list, f)
	}
	return list
}
