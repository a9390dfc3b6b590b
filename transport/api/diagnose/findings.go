package diagnose

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/quote"
)

// Finding is a detected problem.
type Finding struct {
	Cause    string        `json:"cause"`    // see docs/reference/findings.md
	Severity string        `json:"severity"` // Error or Warning
	Nodes    []core.NodeID `json:"nodes"`    // affected nodes, ascending
	Text     string        `json:"text"`
	Evidence []string      `json:"evidence"`
	Next     []string      `json:"next"` // the text of Remedies

	Machines []string `json:"machines,omitempty"` // affected machines but the default, ascending
	Remedies []Remedy `json:"remedies"`           // the best first
	Guide    string   `json:"guide"`              // the page of the manual with the rarer cases

	// Follows is the cause of the finding from which this one only follows, or empty. That finding
	// is the nearest earlier finding with an empty Follows.
	Follows string `json:"follows,omitempty"`

	lacks shortfall // what the finding is about, if it is about a lack of space or memory
}

// The severities. A cluster without an Error is healthy.
const (
	Error   = "error"
	Warning = "warning"
)

// Thresholds of the rules.
const (
	silence     = 2 * time.Second // without a message between two nodes that exchange some
	slowWrite   = 100             // mean duration in milliseconds
	littleSpace = 256 << 20       // free bytes
	manyEntries = 1000            // not yet applied
	someEntries = 100             // not yet applied, and the state is older than oldState
	oldState    = 5 * time.Second // behind the newest state
	clockDiffer = time.Second     // in addition to the error of the measurement
)

// Findings returns the findings of all rules. Errors come first, each with the findings that
// follow from it.
func (v *View) Findings() []Finding {
	v = v.withoutDeparted()
	findings := append([]Finding{}, v.withWitnessed(v.withMachines(v.ownFindings()))...)
	v.withholdLosses(findings)
	slices.SortStableFunc(findings, func(a, b Finding) int {
		return strings.Compare(a.Severity, b.Severity)
	})
	v.quoteLogs(findings)
	for i := range findings {
		v.omitEmptyLosses(&findings[i])
		v.adviseToRestoreFirst(&findings[i])
		v.gateStops(&findings[i])
		v.avoidStrangers(&findings[i])
		v.Finish(&findings[i])
		v.fitToReader(&findings[i])
	}
	return causesFirst(findings)
}

// Finish sets the guide of a finding, and fits its remedies to nodes with discovery. Findings has
// done so for its own.
func (v *View) Finish(f *Finding) {
	f.Guide = cmp.Or(f.cause().page, f.Guide) // a witness may run a later version
	v.FitToDiscovery(f)
}

// ownFindings returns the findings about the nodes and the default group.
func (v *View) ownFindings() []Finding {
	findings := v.apply(nodeRules)
	if v.isForming() || v.awaitsInit() {
		return slices.DeleteFunc(findings, func(f Finding) bool { return f.cause().needsCluster })
	}
	return append(findings, v.notReady(findings)...)
}

// Healthy reports whether no finding is an Error.
func Healthy(findings []Finding) bool {
	return !slices.ContainsFunc(findings, func(f Finding) bool { return f.Severity == Error })
}

// finding returns a finding without evidence and remedies.
func finding(severity string, c cause, about []*Replica, text string, args ...any) Finding {
	f := Finding{Cause: c.name, Severity: severity, Text: quote.Sprintf(text, args...),
		Nodes: []core.NodeID{}, Evidence: []string{}, Next: []string{}, Remedies: []Remedy{}}
	for _, r := range about {
		f.Nodes = append(f.Nodes, r.ID)
	}
	return f
}

// finding returns a finding about one replica.
func (r *Replica) finding(severity string, c cause, text string, args ...any) Finding {
	return finding(severity, c, []*Replica{r}, text, args...)
}

// saw adds evidence.
func (f *Finding) saw(format string, args ...any) {
	f.Evidence = append(f.Evidence, quote.Sprintf(format, args...))
}
