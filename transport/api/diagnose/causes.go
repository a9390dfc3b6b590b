package diagnose

import "fmt"

//go:generate go test . -run TestManualListsAllCauses -rewrite

// cause is a kind of finding, with all that code outside its rule needs to know of it.
type cause struct {
	name  string // Finding.Cause
	scope scope  // default ofNodes

	// meaning defines the cause for readers of this package. Users read Finding.Text.
	meaning string

	// These make its entry in docs/reference/findings.md.
	severity string // Error, Warning or errorOrWarning
	subject  subject
	page     string // the guide that helps

	// mergeKey is equal for the findings of different machines that are reported as one. It applies
	// to the findings of machineRules. If it is nil, each machine has its own finding.
	mergeKey func(*Finding) string

	// isOfScript means that only the findings of machines that run one script are merged.
	isOfScript bool

	// takesPattern means that the advised commands take a pattern, which a merged finding gives them.
	takesPattern bool
	// isTransient means that an election, a move or a creation may give the cause for a moment,
	// because the nodes do not answer a survey at the same time. Survey then asks again.
	isTransient bool
	// sparesReplicas means that an Error does not keep the node's other replicas from taking part.
	sparesReplicas bool
	// explainsUnready means that a Warning says why its nodes are not ready, as each Error does.
	explainsUnready bool
	// isSymptom means that a finding may not name its reason. It gets the errors that its nodes have
	// logged as evidence.
	isSymptom bool
	// needsCluster means that the finding forming or waiting takes its place in a new cluster.
	needsCluster bool
}

// errorOrWarning is the severity of a cause whose findings may have either. Its meaning says when.
const errorOrWarning = Error + " or " + Warning

// subject is the heading under which the manual lists a cause.
type subject string

const (
	subjectNodes    subject = "Nodes, leaders and quorum"
	subjectMembers  subject = "Membership and upgrades"
	subjectHealing  subject = "Healing with `--discover`"
	subjectNetwork  subject = "Network and TLS"
	subjectAccess   subject = "Access control"
	subjectCapacity subject = "Disk and memory"
	subjectDamage   subject = "Damaged or diverged data"
	subjectBackups  subject = "Backups"
	subjectMachines subject = "Named machines"
	subjectScripts  subject = "Scripts and timers"
	subjectServices subject = "Outgoing requests"
	subjectRoutes   subject = "Routes and webhooks"
)

// scope is what a finding is about if it names no machine.
type scope uint8

const (
	ofNodes   scope = iota // its nodes or the cluster, and so each machine that runs there
	ofMachine              // the default machine alone
)

// byNodes is the merge key of a cause that lies in the nodes, such as a slow one.
func byNodes(f *Finding) string { return fmt.Sprint(f.Nodes) }

// byText is the merge key of a cause that lies in what the text names, such as a service.
func byText(f *Finding) string { return f.Text }

// causeTable has all causes by name. It does not change after the package is initialized.
var causeTable = map[string]cause{}

// declareCause adds a cause to causeTable, and returns it. The call stands beside the rule.
func declareCause(c cause) cause {
	if _, ok := causeTable[c.name]; ok {
		panic("diagnose: the cause " + c.name + " is declared twice")
	}
	causeTable[c.name] = c
	return c
}

// The rule for these causes is in cli/internal/cmd/cluster/why, because it reads a data directory.
var (
	_ = declareCause(cause{
		name: "damaged", severity: Error, subject: subjectDamage,
		page:    "docs/operate/recover.md#damaged-files",
		meaning: "The directory of `--data` has damaged files.",
	})
	_ = declareCause(cause{
		name: "unreadable", severity: errorOrWarning, subject: subjectDamage,
		page:    "docs/operate/recover.md#damaged-files",
		meaning: "The directory of `--data` cannot be read.",
	})
)

// cause returns the declaration of the cause of a finding.
func (f *Finding) cause() cause { return causeTable[f.Cause] }

// mergeKey is equal for the findings of different machines that are reported as one.
func (f *Finding) mergeKey(machine string) string {
	if key := f.cause().mergeKey; key != nil {
		return f.Cause + key(f)
	}
	return machine + " " + f.Cause + f.Text
}
