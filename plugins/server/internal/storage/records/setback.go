package records

import (
	"fmt"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/quote"
	"github.com/tidelock-raft/tidelock/persist/nodedir"
)

// IfAllAreCopies ends the error of a node on an older copy, where tidelock rejoin is no cure.
const IfAllAreCopies = "If all nodes run on copies, stop them, and instead run: tidelock recover " +
	"DIR… --plan"

// SetBack returns the error of a node whose data directory is known to be an older copy. It matches
// core.ErrCorrupt.
func SetBack(dir string, c core.OlderCopy) error {
	if c.LostEntries {
		return nodedir.Corrupt(fmt.Errorf("%s was set back to an older copy: %v. %s. If there is a "+
			"newer copy, put it back. Then, in either case: tidelock rejoin %s. %s", dir, c,
			LossOfPutBack(dir), quote.Path(dir), IfAllAreCopies))
	}
	return nodedir.Corrupt(fmt.Errorf("%s was set back to an older copy, or a newer copy is in "+
		"use: %v. %s. Bring the newest copy back; if it is lost and other nodes have the data: "+
		"tidelock rejoin %s. %s", dir, c, LossOfPutBack(dir), quote.Path(dir), IfAllAreCopies))
}

// LossOfPutBack says what is given up when a newer copy replaces dir, and how to save it.
func LossOfPutBack(dir string) string {
	return fmt.Sprintf("Putting a newer copy back gives up the writes that machines with their only "+
		"replica here have acknowledged on this copy (save each first: tidelock log replay %s "+
		"--on-machine NAME --to-end --save FILE)", quote.Path(dir))
}
