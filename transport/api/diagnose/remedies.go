package diagnose

import (
	"fmt"
	"reflect"
	"slices"
	"strings"

	"github.com/dustin/go-humanize/english"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/quote"
)

// MaxRemedies is the most remedies that a finding has. Its guide has the rarer cases.
const MaxRemedies = 3

// Remedy is one way to cure a finding. An operator carries out the first whose condition holds and
// whose steps are possible, and asks again. Its JSON form is stable.
type Remedy struct {
	If    *Condition `json:"if,omitempty"`    // nil: it always applies
	Loses *Loss      `json:"loses,omitempty"` // nil: it gives up no data
	Steps []Step     `json:"steps"`           // in order; at least one

	// KeepsData limits Loses: the data stays, but acknowledged writes may come out differently.
	KeepsData bool `json:"keeps_data,omitempty"`
	// LosesAll extends Loses: these machines lose all their data.
	LosesAll []string `json:"loses_all,omitempty"`
}

// Condition is a fact that only the operator can know.
type Condition struct {
	Name  string        `json:"name"` // such as "disks_lost"; see ifPersists and those after it
	Nodes []core.NodeID `json:"nodes,omitempty"`
	Text  string        `json:"text"` // continues "if"
}

// Loss is the data that a remedy gives up.
type Loss struct {
	// Machines lose the data; core.DefaultMachine may be among them. Empty: any machine may.
	Machines []string `json:"machines,omitempty"`
	// Nodes limit the loss to the writes that only they have. Empty: all data is lost.
	Nodes []core.NodeID `json:"nodes,omitempty"`
}

// Step is a command, or an act of a person.
type Step struct {
	Act     string        `json:"act"`               // such as "run"; see actRun and those after it
	Nodes   []core.NodeID `json:"nodes,omitempty"`   // whose hosts or processes it is about
	Text    string        `json:"text,omitempty"`    // the act in words, or a command's purpose
	Command []string      `json:"command,omitempty"` // the program and its arguments, unquoted
	Flags   []string      `json:"flags,omitempty"`   // to add to those of a node, or to replace them
	Omit    []string      `json:"omit,omitempty"`    // names of flags to take from those of a node
	Fill    []string      `json:"fill,omitempty"`    // placeholders in Command and Flags
	File    string        `json:"file,omitempty"`    // to change, on the host of the node

	stops         bool // see stopping
	isFitted      bool // FitToDiscovery has seen it, here or at a witness
	endsInCommand bool // Text ends with a command line, to which flags can be added
}

// The acts that have a command.
const (
	actRun  = "run"  // changes something
	actLook = "look" // changes nothing, and cures nothing
	actPlan = "plan" // prints a plan, and the flags that carry it out

	actAwaitSafe = "await_safe" // must pass before each node of the next step is stopped
)

// The acts of a person.
const (
	actWait        = "wait"         // ask again later
	actSeeOthers   = "see_others"   // cure the other findings first
	actStart       = "start_node"   // on its data, with the flags that it had
	actFollowError = "follow_error" // remove the cause that an error of the node names
	actStartEmpty  = "start_empty"  // on an empty directory, with Flags; an old one is moved away
	actStop        = "stop_node"    // until a later step or remedy starts it
	actRetire      = "retire_node"  // stop it, and never start it again
	actReconfigure = "reconfigure"  // restart it with Flags, or the settings that Text names
	actUpdate      = "update_node"  // replace its program
	actPutBack     = "put_back"     // stop it, put back the newest copy of its data, start it
	actReplaceFile = "replace_file" // stop it, put back only the damaged files, start it
	actDelete      = "delete_data"  // the data directory of a stopped node
	actRestore     = "restore"      // from a backup
	actRenew       = "renew_cert"   // put a valid certificate into File
	actTrust       = "trust_ca"     // put the authority of the cluster into File
	actLogIn       = "log_in"       // ask again with credentials that may read the status
	actAskThere    = "ask_there"    // ask again at other endpoints, or from another host
	actFreeSpace   = "free_space"   // on its disk
	actFixHost     = "fix_host"     // its disk, memory or load
	actFixNetwork  = "fix_network"  // between the nodes, or from the client to one
	actFixClock    = "fix_clock"    // of its host
	actFixService  = "fix_service"  // an outside service, an issuer, or a destination of backups
	actFixScript   = "fix_script"   // change the script or its data
	actFixClients  = "fix_clients"  // change what clients do
	actDecideCalls = "decide_calls" // retry, answer or drop outside calls

	actDecideTimers = "decide_timers" // retry or drop held timers
	actCopyData     = "copy_data"     // keep a copy of its data directory
	actRevert       = "revert_node"   // restart it with the program that it ran before
	actStopClients  = "stop_clients"  // of a machine, until the remedy is finished
	actDeleteAside  = "delete_aside"  // run Command, which removes files that were set aside
	actSetAside     = "set_aside"     // stop it, move its data directory away, and keep that
	actStartNew     = "start_new"     // a node with discovery, on a host without data
)

// The names of conditions.
const (
	ifPersists  = "persists"   // the earlier remedies were carried out, and have not helped
	ifRefuses   = "refuses"    // the nodes exit when they are started
	ifDisksLost = "disks_lost" // no copy of the data that the nodes had is left
	ifDirGone   = "dir_gone"   // the node has no data directory any more, not even a damaged one
	ifDataKept  = "data_kept"  // the node still has its data directory
	ifFirstDisk = "first_disk" // the node has never had another data directory
	ifHostsGone = "hosts_gone" // the nodes will never run again
	ifChosen    = "chosen"     // a decision that the text describes
	ifUnasked   = "unasked"    // the nodes, or else some, were not asked where they serve clients

	ifKept = "history_kept" // of two histories, that of the nodes is to continue
	ifNew  = "new_cluster"  // the cluster has never had data
)

// when returns a condition.
func when(name string, nodes []core.NodeID, format string, args ...any) *Condition {
	return &Condition{name, nodes, quote.Sprintf(format, args...)}
}

// persists returns the condition that the earlier remedies have not helped.
func persists() *Condition { return when(ifPersists, nil, "this persists") }

// disksLost returns the condition that the data of some nodes no longer exist.
func disksLost(nodes ...core.NodeID) *Condition {
	return when(ifDisksLost, nodes, "the data of %s is lost for good", nodeNames(nodes))
}

// hostsGone returns the condition that a node will never run again.
func hostsGone(id core.NodeID) *Condition {
	return when(ifHostsGone, []core.NodeID{id}, "node %d is gone for good", id)
}

// do returns an act of a person.
func do(act, format string, args ...any) Step {
	return Step{Act: act, Text: quote.Sprintf(format, args...)}
}

// askAgain returns the act of waiting, for a time such as "in a second".
func askAgain(after string) Step { return do(actWait, "run tidelock cluster why again %s", after) }

// seeOthers returns the act of curing the other findings.
func seeOthers() Step { return do(actSeeOthers, "fix the other findings first") }

// run returns a command. Each word of format becomes one argument, whatever the values of its verbs
// contain. Words in capitals, such as DIR, are placeholders.
func run(format string, args ...any) Step {
	s := Step{Act: actRun}
	s.Command, s.Fill = words(format, args)
	return s
}

// look is run for a command that changes nothing.
func look(format string, args ...any) Step { return run(format, args...).as(actLook) }

// placeholder matches the placeholder in a word of a format.
var placeholder = quote.Pattern(`[A-Z][A-Z_:]+$`)

// words formats each word of a format by itself, and returns the placeholders among them.
func words(format string, args []any) (list, fill []string) {
	for word := range strings.FieldsSeq(format) {
		n := strings.Count(word, "%")
		list, args = append(list, fmt.Sprintf(word, args[:n]...)), args[n:]
		if name := placeholder().FindString(word); name != "" && !slices.Contains(fill, name) {
			fill = append(fill, name)
		}
	}
	return list, fill
}

func (s Step) as(act string) Step { s.Act = act; return s }

// at sets the nodes of a step. A command runs on their hosts.
func (s Step) at(nodes ...core.NodeID) Step { s.Nodes = nodes; return s }

// stopping marks a step that may stop a healthy voter. gateStops needs no mark on the acts that
// only restart a node, unless the finding is an Error.
func (s Step) stopping() Step { s.stops = true; return s }

// saying sets the words before a command.
func (s Step) saying(format string, args ...any) Step {
	s.Text = quote.Sprintf(format, args...)
	return s
}

// with sets the flags of a node, which are formatted like the command of run.
func (s Step) with(format string, args ...any) Step {
	s.Flags, s.Fill = words(format, args)
	return s
}

// without sets the flags that a node must not be started with.
func (s Step) without(names ...string) Step { s.Omit = names; return s }

// into sets the file of a step.
func (s Step) into(file string) Step { s.File = file; return s }

// advise adds a remedy that always applies and gives up no data.
func (f *Finding) advise(steps ...Step) { f.Advise(Remedy{Steps: steps}) }

// adviseIf adds a remedy that gives up no data.
func (f *Finding) adviseIf(c *Condition, steps ...Step) { f.Advise(Remedy{If: c, Steps: steps}) }

// adviseLoss adds a remedy that gives up data.
func (f *Finding) adviseLoss(c *Condition, loses Loss, steps ...Step) {
	f.Advise(Remedy{If: c, Loses: &loses, Steps: steps})
}

// Advise adds a remedy, and its text to Next, unless the finding has it.
func (f *Finding) Advise(r Remedy) {
	r.Steps = slices.Clone(r.Steps)
	if slices.ContainsFunc(f.Remedies, func(o Remedy) bool { return reflect.DeepEqual(o, r) }) {
		return
	}
	f.Remedies, f.Next = append(f.Remedies, r), append(f.Next, r.Lines()...)
}

// hasRoom reports whether a finding can take another remedy.
func (f *Finding) hasRoom() bool { return len(f.Remedies) < MaxRemedies }

// Lines returns the text of a remedy, with a line for each step. A command ends its line.
func (r Remedy) Lines() (list []string) {
	lead := ""
	switch {
	case r.LosesAll != nil && r.If != nil && r.Loses != nil && r.Loses.Nodes != nil:
		what := quote.Sprintf("all data of %s", machineNames(r.LosesAll))
		if !slices.Equal(r.LosesAll, r.Loses.Machines) {
			what += ", and " + r.Loses.text()
		}
		list, lead = []string{"if " + r.If.Text + " (this gives up " + what + "):"}, "  "
	case r.losesOnlyRecentWrites():
		what := "recent writes"
		if !slices.Equal(r.Loses.Machines, []string{core.DefaultMachine}) {
			what += " to " + r.Loses.machines()
		}
		list, lead = []string{"if " + r.If.Text + " (" + what + " may be lost):"}, "  "
	case r.KeepsData && r.If != nil:
		list, lead = []string{"if " + r.If.Text + " (the data stays, but acknowledged writes may " +
			"come out differently):"}, "  "
	case r.Loses != nil && r.If != nil:
		list, lead = []string{"if " + r.If.Text + " (this gives up " + r.Loses.text() + "):"}, "  "
	case r.Loses != nil:
		list, lead = []string{"this gives up " + r.Loses.text() + ":"}, "  "
	}
	for i, s := range r.Steps {
		intro, sep := "", ""
		if i == 0 && r.If != nil && r.Loses == nil {
			intro, sep = "if "+r.If.Text, ", "
		} else if i > 0 {
			intro, sep = "then", " "
		}
		list = append(list, lead+s.line(intro, sep))
	}
	return list
}

// losesOnlyRecentWrites reports whether a remedy gives up no more than what only lost disks had.
func (r Remedy) losesOnlyRecentWrites() bool {
	isAfterLoss := r.If != nil && r.If.Name == ifDisksLost && len(r.If.Nodes) > 0
	return isAfterLoss && r.Loses != nil && slices.Equal(r.Loses.Nodes, r.If.Nodes)
}

// line returns the text of a step after an introduction, which sep parts from further words.
func (s Step) line(text, sep string) string {
	var before []string
	if s.Act == actPlan && len(s.Nodes) > 1 {
		before = append(before, "on the host of one of "+nodeNames(s.Nodes))
	} else if s.Command != nil && s.Nodes != nil {
		before = append(before, "on the host of "+nodeNames(s.Nodes))
	}
	if s.Text != "" {
		before = append(before, s.Text)
	}
	if before != nil {
		text += sep + strings.Join(before, ", ")
	}
	var quoted []string
	for _, word := range slices.Concat(s.Command, s.Flags) {
		quoted = append(quoted, quote.Shell(word))
	}
	if text != "" && quoted != nil {
		text += ": "
	}
	return text + strings.Join(quoted, " ")
}

func (l *Loss) machines() string {
	if len(l.Machines) == 0 {
		return "any machine"
	}
	return quote.Terminal(machineNames(l.Machines))
}

func (l *Loss) text() string {
	machines := l.machines()
	switch len(l.Nodes) {
	case 0:
		return "all data of " + machines
	case 1:
		return fmt.Sprintf("the writes to %s that only %s has", machines, nodeNames(l.Nodes))
	}
	return fmt.Sprintf("the writes to %s that only %s have", machines, nodeNames(l.Nodes))
}

// nodeNames formats ids as "node 1" or "nodes 1, 2 and 3".
func nodeNames(nodes []core.NodeID) string {
	if len(nodes) == 0 {
		return ""
	}
	return english.PluralWord(len(nodes), "node ", "nodes ") +
		english.WordSeries(quote.Each(nodes), "and")
}

// rewrite changes copies of the commands that ask the cluster, and makes the text again.
func (f *Finding) rewrite(change func(command []string) []string) {
	remedies := f.Remedies
	f.Remedies, f.Next = []Remedy{}, []string{}
	for _, r := range remedies {
		r.Steps = slices.Clone(r.Steps)
		for i, s := range r.Steps {
			if s.asksCluster() {
				r.Steps[i].Command = change(slices.Clone(s.Command))
			}
		}
		f.Advise(r)
	}
}

// clientCommands are the commands of tidelock in remedies that have the flags of a client.
var clientCommands = []string{
	"access", "calls", "cluster", "machine", "recover", "role", "script", "status", "timers",
	"timezones", "token", "user",
}

// asksCluster reports whether a step has a command with the flags of a client.
func (s Step) asksCluster() bool {
	c := s.Command
	return len(c) > 1 && c[0] == "tidelock" && slices.Contains(clientCommands, c[1])
}

// begins reports whether a command begins with some words.
func begins(c []string, words ...string) bool {
	return len(c) >= len(words) && slices.Equal(c[:len(words)], words)
}

// onMachine makes the commands of a finding about the default machine act on another, and its
// losses name that.
func (f *Finding) onMachine(name string) {
	for i, r := range f.Remedies {
		if r.Loses != nil && slices.Equal(r.Loses.Machines, []string{core.DefaultMachine}) {
			f.Remedies[i].Loses = &Loss{[]string{name}, r.Loses.Nodes}
		}
	}
	f.acceptOn(name)
	f.decideOn(name)
	f.rewrite(func(c []string) []string {
		if slices.Equal(c[1:], []string{"cluster", "status"}) {
			c = []string{c[0], "status"}
		}
		if actsOnMachine(c) {
			c = append(c, "--on-machine", name)
		}
		return c
	})
}

// actsOnMachine reports whether a command that asks the cluster is about one machine.
func actsOnMachine(c []string) bool {
	return slices.Contains([]string{"status", "script", "calls", "timers", "timezones"}, c[1]) ||
		len(c) > 3 && (begins(c[1:], "cluster", "resync") || begins(c[1:], "cluster", "transfer"))
}

// Connect gives the commands of a report the flags by which its reader reaches the cluster, each as
// --name=value. A flag that a command has already is left out.
func (r Report) Connect(flags []string) {
	for i := range r.Findings {
		r.Findings[i].rewrite(func(c []string) []string {
			for _, flag := range flags {
				if name, _, _ := strings.Cut(flag, "="); !slices.Contains(c, name) {
					c = append(c, flag)
				}
			}
			return c
		})
	}
}
