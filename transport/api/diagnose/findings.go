package diagnose

import (
	"slices"
	"strings"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/quote"
)

// Finding is a detected problem.
type Finding struct {
	Cause    string        `json:"cause"`    // machine-readable; docs/findings.md lists them
	Severity string        `json:"severity"` // Error or Warning
	Nodes    []core.NodeID `json:"nodes"`    // affected nodes, ascending
	Text     string        `json:"text"`
	Evidence []string      `json:"evidence"`
	Next     []string      `json:"next"` // the text of Remedies

	Machines []string `json:"machines,omitempty"` // affected machines but the default, ascending
	Remedies []Remedy `json:"remedies"`           // the best first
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

// rules detect one problem each. The most severe come first.
var rules = []func(*View) []Finding{
	startsWithoutRoom, cannotGrow, refused, notAsked,
	nobodyAnswers, onlyGateway, otherEntries, noQuorum, wrongTransport, tlsMismatch,
	wrongCertificate,
	unresolvedName, wrongPort, partitioned, each((*View).answered, starting),
	notCounted, noLeader, wrongCluster, refusedLinks,
	each((*View).answered, badDisks), each((*View).silent, down), each((*View).silent, apiUnreachable),
	longCommands,
	each((*View).answered, quarantined), diverged, each((*View).all, outdated),
	each((*View).answered, lagging), each((*View).all, notPromoted), changePending,
	each((*View).answered, diskLow), each((*View).answered, noSnapshots), versionSkew, clockSkew,
	logAhead,
	each((*View).answered, scriptMismatch), each((*View).answered, removed), backupFails,
	notUpgraded, lostKeys, stoppedConversions, crashingFunctions, services, failingCalls,
	failedTimers,
	openPeerPorts, optionalTLS, sharedServices,
	differentHosts, closedRoutes, hostsWithoutMachine, missingWebhooks, failingWebhooks,
	issuerKeys, differentIssuers, missingZones,
}

// each returns a rule that checks some replicas one by one.
func each(
	some func(*View) []*Replica, check func(*View, *Replica) *Finding,
) func(*View) []Finding {
	return func(v *View) (list []Finding) {
		for _, r := range some(v) {
			if f := check(v, r); f != nil {
				list = append(list, *f)
			}
		}
		return list
	}
}

// Findings returns the findings of all rules, errors first.
func (v *View) Findings() []Finding {
	findings := append([]Finding{}, v.withMachines(v.ownFindings())...)
	v.withholdLosses(findings)
	slices.SortStableFunc(findings, func(a, b Finding) int {
		return strings.Compare(a.Severity, b.Severity)
	})
	adviseOnce(findings)
	return findings
}

// ownFindings returns the findings about the nodes and the default group.
func (v *View) ownFindings() (findings []Finding) {
	for _, rule := range rules {
		findings = append(findings, rule(v)...)
	}
	return append(findings, notReady(v, findings)...)
}

// Healthy reports whether no finding is an Error.
func Healthy(findings []Finding) bool {
	return !slices.ContainsFunc(findings, func(f Finding) bool { return f.Severity == Error })
}

// finding returns a finding without evidence and remedies.
func finding(severity, cause string, about []*Replica, text string, args ...any) Finding {
	f := Finding{Cause: cause, Severity: severity, Text: quote.Sprintf(text, args...),
		Nodes: []core.NodeID{}, Evidence: []string{}, Next: []string{}, Remedies: []Remedy{}}
	for _, r := range about {
		f.Nodes = append(f.Nodes, r.ID)
	}
	return f
}

// finding returns a finding about one replica.
func (r *Replica) finding(severity, cause, text string, args ...any) Finding {
	return finding(severity, cause, []*Replica{r}, text, args...)
}

// saw adds evidence.
func (f *Finding) saw(format string, args ...any) {
	f.Evidence = append(f.Evidence, quote.Sprintf(format, args...))
}
