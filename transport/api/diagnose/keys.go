package diagnose

import (
	"github.com/dustin/go-humanize"
	"github.com/dustin/go-humanize/english"
)

var causeKeysLow = declareCause(cause{
	name: "keys_low", severity: Warning, subject: subjectCapacity,
	page:    "docs/reference/limits.md#retries",
	scope:   ofMachine,
	meaning: "3/4 of the idempotency keys are used, by count or by bytes.",
})

// keysLow detects a machine whose idempotency keys are nearly used up. Only the leader refuses
// keys, so the limits of its node count.
func keysLow(v *View) []Finding {
	if v.Leader == nil || v.Leader.Group.Keys == nil {
		return nil
	}
	k := v.Leader.Group.Keys
	f := v.Leader.finding(Warning, causeKeysLow, "the idempotency keys are nearly used up: from 7/8 "+
		"of a limit on, a command with a new key may get keys_full")
	f.saw("%s of the last hour, with %s of results", english.Plural(k.Count, "key", ""),
		humanize.IBytes(uint64(k.Bytes)))
	if k.MaxCount > 0 {
		f.saw("a machine keeps at most %d keys", k.MaxCount)
	}
	if k.MaxBytes > 0 {
		f.saw("a machine keeps at most %s for keys", humanize.IBytes(uint64(k.MaxBytes)))
	}
	resource := "memory"
	if k.LacksDisk {
		resource = "disk space"
	}
	if k.NodeBytes > 0 {
		f.saw("the keys of all machines on node %d have %s, and there is %s for %s", v.Leader.ID,
			humanize.IBytes(uint64(k.NodeBytes)), resource, humanize.IBytes(uint64(k.MaxNodeBytes)))
	}
	f.advise(do(actFixScript, "send an idempotency key only where the caller needs its own: the "+
		"clients for Go, Python and JavaScript apply commands once by sessions, which keep no "+
		"confirmed result"))
	if k.MaxCount == 0 {
		f.adviseIf(when(ifChosen, nil, "the keys are needed"),
			do(actFixScript, "return smaller results from commands that have an idempotency key"))
	}
	f.adviseIf(when(ifChosen, nil, "the load has passed"),
		do(actWait, "wait: idempotency keys expire after an hour"))
	return []Finding{f}
}
