package advice

import (
	"errors"
	"fmt"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

// TestOlderCopyExcusesOnlyTheWritesThatItAloneForgets sets a node back. After the cure, a machine
// silently returns to a backup from the time of the copy, or from one write earlier.
func TestOlderCopyExcusesOnlyTheWritesThatItAloneForgets(t *testing.T) {
	for _, c := range []struct {
		name, machine                    string
		hasSingle, isEarlier, isAccepted bool
	}{
		{name: "after the copy", machine: single, hasSingle: true, isAccepted: true},
		{name: "before the copy", machine: single, hasSingle: true, isEarlier: true},
		{name: "on another node", machine: single},
		{name: "on other nodes too", machine: replicated, hasSingle: true},
	} {
		t.Run(c.name, func(t *testing.T) {
			result := losing(1, 3).play(t, func(o *operator) {
				h, backup := holders(o, single)[0], filepath.Join(o.Dir, "backup")
				if !c.hasSingle {
					h = except(o.members(), h)[0]
				}
				write := func() {
					o.Check(o.tally.writeAll(settleTime, 0))
					o.Pass(time.Second)
					o.tally.observe()
				}
				o.Must("cluster snapshot save", backup, "--on-machine", c.machine)
				if c.isEarlier {
					write()
				}
				o.tally.observe()
				putBack := o.copyDisk(h)
				write()
				o.end(h)
				putNewestBack := o.copyDisk(h)
				o.tally.setBack(h, putBack)
				putNewestBack()
				o.launch(h)
				o.Rest()
				o.Must("machine drop", c.machine, "--confirm", c.machine)
				o.Must("machine restore", c.machine, backup)
				o.Rest()
				o.tally.checkWrites(nil)
			})
			var err error
			for _, v := range result.Verdicts {
				err = errors.Join(err, v.Err())
			}
			isCaught := strings.Contains(fmt.Sprint(err), "machine "+c.machine+" has") &&
				strings.Contains(fmt.Sprint(err), "no remedy said so")
			if c.isAccepted && err != nil || !c.isAccepted && !isCaught {
				t.Errorf("got %v; the loss is to be accepted: %t\n%s", err, c.isAccepted, result.Story)
			}
		})
	}
}
