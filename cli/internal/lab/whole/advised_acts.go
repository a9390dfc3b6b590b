package whole

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/netip"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/exit"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/transport/api/diagnose"
)

// acts carry out the steps of remedies, as docs/remedies.md describes them.
var acts = map[string]func(*shift, diagnose.Step) error{
	"run": (*shift).run, "restore": (*shift).run, "plan": (*shift).plan, "look": (*shift).look,
	"wait":         func(*shift, diagnose.Step) error { return nil }, // as after each remedy
	"stop_clients": func(*shift, diagnose.Step) error { return nil }, // none writes during a shift
	"copy_data":    func(*shift, diagnose.Step) error { return nil }, // see takeAfterFork
	"ask_there":    (*shift).askThere,
	"log_in":       (*shift).logIn,
	"follow_error": (*shift).followError,
	"start_node":   (*shift).startNodes,
	"start_empty":  (*shift).startEmpty,
	"reconfigure":  (*shift).reconfigure,
	"fix_network":  (*shift).fixNetwork,
	"stop_node":    onEach((*advisedWorld).end),
	"retire_node":  onEach((*advisedWorld).retire),
	"delete_data":  onEach(func(_ *advisedWorld, s *site) { s.wipe() }),
	"put_back":     onEach((*advisedWorld).putBack),
	"replace_file": onEach((*advisedWorld).replaceFiles),
	"renew_cert":   onEach((*advisedWorld).renew),
	"trust_ca":     onEach((*advisedWorld).trust),
	"fix_host":     onEach((*advisedWorld).reboot),
	"fix_clock":    onEach((*advisedWorld).synchronize),
	"free_space":   onEach(func(_ *advisedWorld, s *site) { s.freeSpace() }),
	"fix_script":   (*shift).fixScript,
	"fix_service":  onEach((*advisedWorld).repairServices),
}

func onEach(do func(*advisedWorld, *site)) func(*shift, diagnose.Step) error {
	return func(o *shift, step diagnose.Step) error {
		for _, s := range o.about(step) {
			do(o.advisedWorld, s)
		}
		return nil
	}
}

// synchronize corrects all clocks: of two that differ, a finding may name either.
func (w *advisedWorld) synchronize(*site) {
	for _, s := range w.known() {
		s.clock = 0
		s.SetClock(0)
	}
}

func (w *advisedWorld) retire(s *site) {
	w.end(s)
	s.isRetired, s.isDismissed = true, true
}

func (w *advisedWorld) repairServices(s *site) {
	if s != nil {
		w.setSecret(s, senderSecret)
	}
	w.isServiceDown.Store(false)
	w.failsOneCall.Store(false)
	w.issuer.Set(0, false)
}

func (w *advisedWorld) reboot(s *site) {
	if s.Node != nil {
		w.end(s)
		w.launch(s)
	}
}

func (w *advisedWorld) putBack(s *site) {
	if s.spare != nil {
		w.end(s)
		s.spare()
		s.spare, s.mend = nil, nil
		w.launch(s)
	}
}

func (w *advisedWorld) replaceFiles(s *site) {
	if s.mend != nil {
		w.end(s)
		s.mend()
		s.spare, s.mend = nil, nil
		w.launch(s)
	}
}

func (w *advisedWorld) renew(s *site) { w.certify(s, year) }

func (w *advisedWorld) trust(s *site) {
	w.authority.install(s.Host)
	s.distrustsUs = false
}

func (o *shift) startNodes(step diagnose.Step) error {
	for _, s := range o.about(step) {
		if s.isDismissed {
			o.violate(ruleCured, "node %d is to be started, though it was to be stopped for ever", s.ID)
		}
		if !canStart(s) {
			continue
		}
		if s.Join && slices.Contains(step.Omit, "--join") {
			s.setPeers(nil)
		}
		o.launch(s)
	}
	return nil
}

// startEmpty uses no flag but those of the step, so that a node without any begins a cluster.
func (o *shift) startEmpty(step diagnose.Step) error {
	s := o.sites[step.Nodes[0]]
	o.end(s)
	s.wipe()
	s.setPeers(step.Flags)
	o.launch(s)
	return nil
}

// setPeers replaces the peers of a node by those of --join among some flags.
func (s *site) setPeers(flags []string) {
	s.Peers, s.Join = nil, slices.Contains(flags, "--join")
	for _, peer := range regexp.MustCompile(`(\d+)=`).FindAllString(fmt.Sprint(flags), -1) {
		var id core.NodeID
		_, _ = fmt.Sscanf(peer, "%d=", &id) // the pattern has matched
		s.Peers = append(s.Peers, id)
	}
}

func (o *shift) reconfigure(step diagnose.Step) error {
	for _, s := range o.about(step) {
		if slices.Contains(step.Flags, "--join") {
			s.setPeers(step.Flags)
		}
		if slices.Contains(step.Flags, "--listen") {
			o.listenAt(s, step.Flags[1])
		} else {
			s.lacksService, s.routes = false, routeSettings{}
		}
		o.reboot(s)
	}
	return nil
}

// listenAt sets the address of a node for its next start. If a stranger listens there, that is
// stopped, and the host of the node takes the address over.
func (o *shift) listenAt(s *site, address string) {
	s.port, s.hasMoved = 0, false
	for _, stranger := range o.sites {
		if stranger.isRetired && stranger.PeerAddr() == address {
			stranger.Kill()
			s.taken, s.isMisplaced = netip.MustParseAddrPort(address), false
		}
	}
}

// fixNetwork repairs the links among the nodes of a step or, if it names one, all links of that.
func (o *shift) fixNetwork(step diagnose.Step) error {
	var left []cutLink
	for _, l := range o.cuts {
		from, to := slices.Contains(step.Nodes, l.from), slices.Contains(step.Nodes, l.to)
		isOperators := step.Nodes == nil && (l.from == 0 || l.to == 0)
		if !(from && to || len(step.Nodes) == 1 && (from || to) || isOperators) {
			left = append(left, l)
		}
	}
	o.setCuts(left)
	return nil
}

func (o *shift) askThere(step diagnose.Step) error {
	o.next = &asking{endpoints: o.known(), hasToken: o.way.hasToken}
	if slices.Contains(step.Command, "--data") {
		o.next.data = o.sites[step.Nodes[0]]
	}
	return nil
}

func (o *shift) logIn(diagnose.Step) error {
	o.next = new(o.way)
	o.next.hasToken = true
	return nil
}

// advisedCommand matches the command at the end of the error of a node.
var advisedCommand = regexp.MustCompile(`tidelock (rejoin \S+|recover \S+ --survivors \d+ --plan)$`)

// followError does what the error says with which a node has exited. A person reads that text.
func (o *shift) followError(step diagnose.Step) (err error) {
	for _, s := range o.about(step) {
		if s.exit != nil {
			err = errors.Join(err, o.followErrorOf(s))
		}
	}
	return err
}

func (o *shift) followErrorOf(s *site) (err error) {
	command := strings.Fields(advisedCommand.FindString(s.exit.Error()))
	switch {
	case strings.Contains(s.exit.Error(), "expired at"):
		o.renew(s)
	case s.spare != nil:
		o.putBack(s)
	case slices.Contains(command, "--plan"):
		err = o.plan(diagnose.Step{Command: command, Nodes: []core.NodeID{s.ID}})
	case len(command) > 0:
		_, err = o.command(command)
	default:
		return fmt.Errorf("the error has no advice: %w", s.exit)
	}
	o.launch(s)
	return err
}

// paste returns the command of a step as it is printed, with the placeholders filled in. The
// commands of the page get the flags that the operator's shell would supply.
func (o *shift) paste(step diagnose.Step) (line []string) {
	for i, word := range step.Command {
		switch {
		case word == "DIR":
			for _, s := range o.about(step) {
				line = append(line, s.dir())
			}
			continue
		case word == "FILE":
			word = o.backupOf(step.Command[i-1])
		case word == "ID":
			s := o.newSite()
			s.Peers, s.Join, word = idsOf(o.members()), true, fmt.Sprint(s.ID)
		case word == "HOST:PORT":
			s := o.siteOf(line[i-1])
			word = s.PeerAddr()
			if s.port != 0 {
				word = netip.AddrPortFrom(s.IP, s.port).String()
			}
		case strings.HasSuffix(word, ".snap"):
			word = filepath.Join(o.Dir, word)
		}
		line = append(line, word)
	}
	if line[1] == "rejoin" || line[0] == "tidelock" && line[1] == "log" {
		return line
	}
	if !strings.Contains(fmt.Sprint(line), "--endpoints") {
		line = append(line, o.flags(asking{endpoints: o.known()})[1:]...)
	}
	if o.token != "" && !slices.Contains(line, "--token-file="+o.token) {
		line = append(line, "--token-file", o.token) // the operator logs in to change something
	}
	return line
}

func (o *shift) siteOf(id string) *site {
	for _, s := range o.sites {
		if fmt.Sprint(s.ID) == id {
			return s
		}
	}
	return nil
}

// look runs a command that changes nothing, if it is one of the product. It may fail, but must be
// well formed.
func (o *shift) look(step diagnose.Step) error {
	if step.Command[0] == "raft-client" {
		_, err := o.command(append(o.paste(step), "--timeout=1s"))
		o.checkUsage(step, err)
	}
	return nil
}

func (o *shift) checkUsage(step diagnose.Step, err error) {
	if failed, ok := errors.AsType[*failedCommand](err); ok && failed.code == exit.Usage &&
		step.Command[0] == "raft-client" {
		o.violate(ruleCured, "%q cannot be pasted: %v", step.Command, err)
	}
}

// run runs a command, and notes what it has done to the nodes.
func (o *shift) run(step diagnose.Step) error {
	if step.Command == nil {
		return errors.New("the operator has no backup of the cluster")
	}
	line := o.paste(step)
	_, err := o.command(line)
	o.checkUsage(step, err)
	if err != nil || line[1] != "cluster" {
		return err
	}
	switch line[2] {
	case "add":
		o.launch(o.siteOf(line[3]))
		o.Pass(settleTime)
	case "promote":
		o.siteOf(line[3]).isLearner = false
	case "remove":
		o.siteOf(line[3]).isRemoved = true
	case "address":
		s := o.siteOf(line[3])
		s.isMisplaced, s.hasMoved = false, s.port != 0
	}
	return nil
}

// plan prints the plan of a recovery, confirms it, and takes the steps that it prints.
func (o *shift) plan(step diagnose.Step) error {
	line := append(o.paste(step), "--output", "json")
	text, err := o.command(line)
	o.checkUsage(step, err)
	if err != nil {
		return err
	}
	var plan struct {
		Confirm string
		Lost    []core.NodeID
		Start   core.NodeID
	}
	o.check(json.Unmarshal([]byte(text), &plan))
	if o.fork != nil && plan.Start != 0 { // the operator has chosen to set their directories aside
		for _, id := range plan.Lost {
			o.fork.save(o.marksOn(o.sites[id]))
		}
	} else if !o.holds(&diagnose.Condition{Name: "disks_lost", Nodes: plan.Lost}, false) {
		return fmt.Errorf("the plan asks whether the disks of %v are destroyed", plan.Lost)
	}
	line = append(slices.DeleteFunc(line, func(word string) bool { return word == "--plan" }),
		"--confirm", plan.Confirm, "--destroyed",
		strings.ReplaceAll(strings.Trim(fmt.Sprint(plan.Lost), "[]"), " ", ","))
	if _, err := o.command(line); err != nil || plan.Start == 0 {
		return err
	}
	for _, id := range plan.Lost {
		o.sites[id].isRetired = true
	}
	for _, s := range o.about(step) {
		s.spare, s.mend = nil, nil // it has the old history
		s.isLearner = false
		if s.ID != plan.Start {
			s.Peers, s.Join = []core.NodeID{plan.Start}, true
		}
		o.launch(s)
	}
	o.Pass(time.Second)
	return nil
}
