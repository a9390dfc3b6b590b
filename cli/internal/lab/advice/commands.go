package advice

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/netip"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/lab/rules"
	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/transport/api/diagnose"
)

// paste returns the command of a step as it is printed, with the placeholders filled in. The
// commands of the page get the flags that the operator's shell would supply.
func paste(o *operator, step diagnose.Step) (line []string) {
	for i, word := range step.Command {
		switch {
		case word == "DIR":
			for _, h := range o.about(step) {
				line = append(line, h.Dir())
			}
			continue
		case word == "FILES": // all directories are on this host, so none needs a description
			continue
		case word == "FILE":
			word = o.tally.backupOf(step.Command[i-1])
		case word == "SIZE":
			word = "256MiB"
		case word == "ID":
			h := o.host(o.NewMember().ID)
			o.setState(h, rules.Killed)
			h.Peers, word = idsOf(o.members()), fmt.Sprint(h.ID)
		case word == "HOST:PORT":
			h := o.host(parseID(line[i-1]))
			word = h.PeerAddr()
			if h.port != 0 {
				word = netip.AddrPortFrom(h.IP, h.port).String()
			}
		case strings.HasSuffix(word, ".snap"):
			word = filepath.Join(o.Dir, word)
			if step.Command[i-1] == "save" { // an earlier remedy may have saved the same copy
				o.Check(os.RemoveAll(word))
			}
		}
		line = append(line, word)
	}
	if line[0] == "tidelock" && line[1] != "recover" && !isOfClient(line) { // it asks no node
		return line
	}
	if !strings.Contains(fmt.Sprint(line), "--endpoints") {
		line = append(line, o.console.line(asking{endpoints: o.known()})[1:]...)
	}
	if token := o.Users.AdminFile; token != "" && !slices.Contains(line, "--token-file="+token) {
		line = append(line, "--token-file", token) // the operator logs in to change something
	}
	return line
}

// runPasted runs a command of a step. It may fail, but must be well formed, and must end.
func runPasted(o *operator, line []string) (string, error) {
	out, err := o.console.run(line)
	o.demand(ruleCured, "commands", !errors.Is(err, errEndless), "%q runs for more than %v", line,
		patience)
	failed, ok := errors.AsType[*commandError](err)
	o.demand(ruleCured, "commands", !ok || failed.code != exit.Usage || !isOfClient(line),
		"%q cannot be pasted: %v", line, err)
	return out, err
}

// look runs a command that changes nothing, if it is one of the product.
func look(o *operator, step diagnose.Step) error {
	if isOfClient(step.Command) {
		_, _ = runPasted(o, append(paste(o, step), "--timeout=1s"))
	}
	return nil
}

// run runs a command, and notes what it has done to the nodes.
func run(o *operator, step diagnose.Step) error {
	if step.Command == nil {
		return errors.New("the operator has no backup of the cluster")
	}
	line := paste(o, step)
	_, err := runPasted(o, line)
	if err != nil && slices.Contains(line, "--salvage") { // nothing is intact; the remedy ends here
		o.launch(o.about(step)[0])
	}
	if err != nil || line[1] != "cluster" {
		return err
	}
	switch id := parseID(line[3]); line[2] {
	case "add":
		o.launch(o.host(id))
		o.Pass(settleTime)
	case "promote":
		o.host(id).isLearner = false
	case "remove":
		for _, word := range step.Command[3:] {
			if strings.HasPrefix(word, "-") {
				break
			}
			o.host(parseID(word)).isRemoved = true
		}
	case "address":
		h := o.host(id)
		h.isMisplaced, h.hasMoved = false, h.port != 0
	}
	return nil
}

// plan prints the plan of a recovery, confirms it, and takes the steps that it prints.
func plan(o *operator, step diagnose.Step) error {
	line := append(paste(o, step), "--output", "json")
	text, err := runPasted(o, line)
	// With a pattern, the last line has the code, also if other machines cannot be recovered.
	text = text[strings.LastIndex(strings.TrimSpace(text), "\n{")+1:]
	if err != nil && !strings.Contains(text, `"pattern":`) {
		return err
	}
	var plan struct {
		Confirm string
		Lost    []core.NodeID
		Nodes   []json.RawMessage // only of a recovery from data directories
	}
	o.Check(json.Unmarshal([]byte(text), &plan))
	if o.fork != nil && plan.Nodes != nil {
		for _, id := range plan.Lost {
			o.fork.setAside(o.host(id))
		}
	} else if !holds(o, &diagnose.Condition{Name: "disks_lost", Nodes: plan.Lost}, false) {
		return fmt.Errorf("the plan asks whether the disks of %v are destroyed", plan.Lost)
	}
	line = append(slices.DeleteFunc(line, func(word string) bool { return word == "--plan" }),
		"--confirm", plan.Confirm, "--destroyed",
		strings.ReplaceAll(strings.Trim(fmt.Sprint(plan.Lost), "[]"), " ", ","))
	if _, err := o.console.run(line); err != nil || plan.Nodes == nil {
		return err
	}
	for _, id := range plan.Lost {
		o.host(id).isRetired = true
	}
	for _, h := range o.about(step) {
		h.spare, h.mend = nil, nil // it has the old history
		h.isLearner = false
		o.launch(h)
	}
	o.Pass(time.Second)
	return nil
}

// advisedCommand matches the command at the end of the error of a node.
var advisedCommand = regexp.MustCompile(`tidelock (rejoin \S+|recover [^\s…]+ --plan)$`)

// followError does what the error says with which a node has exited. A person reads that text.
func followError(o *operator, step diagnose.Step) (err error) {
	for _, h := range o.about(step) {
		if h.exit != nil {
			err = errors.Join(err, followErrorOf(o, h))
		}
	}
	return err
}

func followErrorOf(o *operator, h *host) (err error) {
	command := strings.Fields(advisedCommand.FindString(h.exit.Error()))
	switch {
	case strings.Contains(h.exit.Error(), "expired at"):
		renew(o, h)
	case h.spare != nil:
		restoreFiles(o, h, h.spare)
	case slices.Contains(command, "--plan"):
		err = plan(o, diagnose.Step{Command: command, Nodes: []core.NodeID{h.ID}})
	case len(command) > 0:
		_, err = o.console.run(command)
	default:
		return fmt.Errorf("the error has no advice: %w", h.exit)
	}
	o.launch(h)
	return err
}
