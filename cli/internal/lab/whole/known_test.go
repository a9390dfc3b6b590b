package whole_test

import (
	"regexp"
	"slices"
	"strings"

	"github.com/tidelock-raft/tidelock/cli/internal/lab/whole"
)

// knownFailure is a fault of the product that seeds find, and that is not mended yet. A violation
// that matches one is counted, and fails no test.
type knownFailure struct {
	name, cause string
	parts       string // the seed has all of these, or for a|b one of the two
	rule        string // or several, as a|b
	text        string // a regular expression for the violation
}

var knownFailures = []knownFailure{{
	name: "log of an emptied machine", rule: "shrunk", text: "the files of the emptied",
	cause: "a snapshot is due by the entries and bytes of the log, not when the state has shrunk",
}, {
	name: "finding of a failed snapshot", parts: "small-disks", rule: "restored|7 findings",
	text:  `says no_snapshots: .*no space left on (the disk|device)`,
	cause: "a snapshot that has failed for lack of space is not repeated until the next one is due",
}, {
	name: "snapshot that was sent", rule: "restored",
	text:  `: files are left over: (node \d+ has a newer snapshot than [^;]*(; |$))+$`,
	cause: "a snapshot that is in use when a newer one is installed is removed only after the next",
}, {
	name:  "tables filled through routes",
	parts: "greedy-user:route|greedy-user:webhook", rule: "modest", text: fullTable,
	cause: "the command of a route has no user, so its outside calls and timers count in no share",
}, {
	name:  "tables filled by deferred commands",
	parts: "greedy-user:timer|greedy-user:answer", rule: "modest", text: fullTable,
	cause: "what a timer or an answer adds is not charged to the user whose command has caused it",
}, {
	name: "relay to a hung node", parts: "hangs", rule: "serving",
	text:  `node \d+ hung.*, but a read of \S+ fails: client: no endpoint could answer in time`,
	cause: "the relay of a node answers pings while its event loop hangs, so others keep asking it",
}, {
	name: "replica on a full disk", parts: "small-disks", rule: "serving",
	text:  `with the full disks \[\d.*(leader is not known|could answer in time)`,
	cause: "a node that cannot store drops the appends of its leader, and passes no request on",
}, {
	name: "stop on a full disk", parts: "small-disks", rule: "steps",
	text:  `node \d+: .*incarnation.json.tmp: no space left`,
	cause: "a node that stops in order writes incarnation.json, and reports a full disk as an error",
}, {
	name: "subscription on a full disk", parts: "small-disks", rule: "5 refusals",
	text:  `the stream of events by Redis .* is refused: OOM `,
	cause: "SUBSCRIBE writes the number of subscribers to the log, and fails if that is refused",
}, {
	name: "no room for a snapshot", parts: "fill|fill-kv|fill-redis", rule: "rest",
	text:  `(?s)is applied, \d+ s behind; .*cannot take snapshots.*no space left`,
	cause: "the log of a full machine can take the room of its snapshot, and the replica stays behind",
}}

// fullTable matches a modest user's command that finds no room for an outside call or a timer.
const fullTable = `takes (outside calls|timers) .*refused: .*(would exceed|than 1000000 timers)`

// knownAs returns the name of the known failure that a violation is, or nothing.
func knownAs(p whole.Plan, rule, violation string) string {
	lacks := func(names string) bool { return !slices.ContainsFunc(strings.Split(names, "|"), p.Has) }
	for _, k := range knownFailures {
		isOfRule := slices.Contains(strings.Split(k.rule, "|"), rule)
		if isOfRule && !slices.ContainsFunc(strings.Fields(k.parts), lacks) &&
			regexp.MustCompile(k.text).MatchString(violation) {
			return k.name
		}
	}
	return ""
}
