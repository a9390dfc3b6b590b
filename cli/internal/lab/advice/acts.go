package advice

import (
	"errors"
	"fmt"
	"net/netip"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/tidelock-raft/tidelock/cli/internal/lab/faults"
	"github.com/tidelock-raft/tidelock/cli/internal/lab/rules"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/transport/api/diagnose"
)

// act carries out a step of a remedy.
type act func(*operator, diagnose.Step) error

// acts are those of diagnose.Step.
var acts = map[string]act{
	"run": run, "restore": run, "plan": plan, "look": look, "follow_error": followError,
	"wait":         nothing, // as after each remedy
	"stop_clients": nothing, // tally does not write during a cure
	"copy_data":    nothing, // see forkWatcher
	"await_safe":   awaitSafe,
	"ask_there":    askThere,
	"log_in":       logIn,
	"start_node":   startNodes,
	"start_empty":  startEmpty,
	"reconfigure":  reconfigure,
	"fix_network":  fixNetwork,
	"fix_script":   fixScript,
	"stop_node":    onEach((*operator).end),
	"fix_host":     onEach(fixHost),
	"retire_node":  onEach(retire),
	"delete_data":  onEach(func(_ *operator, h *host) { h.wipe() }),
	"put_back":     onEach(func(o *operator, h *host) { restoreFiles(o, h, h.spare) }),
	"replace_file": onEach(func(o *operator, h *host) { restoreFiles(o, h, h.mend) }),
	"renew_cert":   onEach(renew),
	"trust_ca":     onEach(trust),
	"fix_clock":    onEach(synchronize),
	"free_space":   onEach(func(_ *operator, h *host) { h.freeSpace() }),
	"delete_aside": deleteAside,
	"fix_service":  onEach(repairServices),
}

func nothing(*operator, diagnose.Step) error { return nil }

func onEach(do func(*operator, *host)) act {
	return func(o *operator, step diagnose.Step) error {
		for _, h := range o.about(step) {
			do(o, h)
		}
		return nil
	}
}

// deleteAside runs the command rm -r -- PATH… on the host of a node.
func deleteAside(o *operator, step diagnose.Step) (err error) {
	h := o.host(step.Nodes[0])
	for _, path := range step.Command[3:] {
		if name, ok := strings.CutPrefix(path, "DIR/"); ok {
			path = filepath.Join(h.Dir(), name)
		}
		if !strings.HasPrefix(path, h.Dir()+"/") {
			return fmt.Errorf("%s is not in the data directory of node %d", path, h.ID)
		}
		err = errors.Join(err, h.RemoveAll(path))
	}
	return err
}

// synchronize corrects all clocks: of two that differ, a finding may name either.
func synchronize(o *operator, _ *host) {
	for _, id := range o.IDs() {
		o.Node(id).Clock = 0
		o.Host(id).SetClock(0)
	}
}

// fixHost restarts a node, with the memory that was taken from it.
func fixHost(o *operator, h *host) {
	if h.widen != nil {
		h.widen()
		h.widen = nil
	}
	o.reboot(h)
}

func retire(o *operator, h *host) {
	o.end(h)
	h.isRetired, h.isDismissed = true, true
}

func repairServices(o *operator, h *host) {
	o.app.repair(h)
	faults.RepairBackups(o.World)
}

// restoreFiles restarts a node with a copy of its files, if there is one.
func restoreFiles(o *operator, h *host, putBack func()) {
	if putBack != nil {
		o.end(h)
		putBack()
		h.spare, h.mend = nil, nil
		o.launch(h)
	}
}

// startNodes also restarts a node that is hung or unplugged, and starts a gateway that was asked.
func startNodes(o *operator, step diagnose.Step) error {
	if o.missesGateway() {
		o.Truth.Gateway.State = rules.Running
		o.Tell("start the gateway")
		o.StartGateway(o.IDs()...)
		return nil
	}
	for _, h := range o.about(step) {
		o.demand(ruleCured, "starts", !h.isDismissed,
			"node %d is to be started, though it was to be stopped for ever", h.ID)
		if !o.canStart(h) {
			continue
		}
		if h.Join && slices.Contains(step.Omit, "--join") {
			h.setPeers(nil)
		}
		o.end(h)
		o.launch(h)
	}
	return nil
}

// startEmpty uses no flag but those of the step, so that a node without any begins a cluster.
func startEmpty(o *operator, step diagnose.Step) error {
	h := o.host(step.Nodes[0])
	o.end(h)
	h.wipe()
	h.setPeers(step.Flags)
	o.launch(h)
	return nil
}

// setPeers replaces the peers of a node by those of --join among some flags.
func (h *host) setPeers(flags []string) {
	h.Peers, h.Join = nil, slices.Contains(flags, "--join")
	for _, peer := range regexp.MustCompile(`(\d+)=`).FindAllString(fmt.Sprint(flags), -1) {
		h.Peers = append(h.Peers, parseID(peer))
	}
}

// parseID returns the id with which a text begins, or zero.
func parseID(text string) (id core.NodeID) {
	_, _ = fmt.Sscanf(text, "%d", &id)
	return id
}

func reconfigure(o *operator, step diagnose.Step) error {
	for _, h := range o.about(step) {
		if slices.Contains(step.Flags, "--join") {
			h.setPeers(step.Flags)
		}
		if slices.Contains(step.Flags, "--listen") {
			listenAt(o, h, step.Flags[1])
		} else {
			h.settings = settings{}
		}
		o.reboot(h)
	}
	return nil
}

// listenAt sets the address of a node for its next start. If a stranger listens there, that is
// stopped, and the host of the node takes the address over.
func listenAt(o *operator, h *host, address string) {
	h.port, h.hasMoved = 0, false
	for _, stranger := range o.strangers {
		if stranger.PeerAddr() == address {
			stranger.Kill()
			h.Taken, h.isMisplaced = netip.MustParseAddrPort(address), false
		}
	}
}

// fixNetwork repairs the links among the nodes of a step or, if it names one, all links of that.
// Without nodes, it repairs the operator's own.
func fixNetwork(o *operator, step diagnose.Step) error {
	o.Truth.Cuts = slices.DeleteFunc(o.Truth.Cuts, func(c rules.Cut) bool {
		from, to := slices.Contains(step.Nodes, c.From), slices.Contains(step.Nodes, c.To)
		return from && to || len(step.Nodes) == 1 && (from || to)
	})
	if len(step.Nodes) <= 1 {
		for _, h := range o.about(step) {
			h.isUnreached = false
		}
	}
	o.Tell("repair links")
	o.rewire()
	return nil
}

func askThere(o *operator, step diagnose.Step) error {
	o.next = &asking{endpoints: o.known(), hasToken: o.way.hasToken}
	switch {
	case slices.Contains(step.Command, "--data"):
		o.next.data = o.host(step.Nodes[0])
	case slices.Contains(step.Command, "curl") && o.way.isAtGateway():
		o.next.endpoints, o.next.isHTTP = nil, true
	}
	return nil
}

func logIn(o *operator, _ diagnose.Step) error {
	o.next = new(o.way)
	o.next.hasToken = true
	return nil
}
