package advice

import (
	"log/slog"
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/lab/faults"
	"github.com/tidelock-raft/tidelock/cli/internal/lab/rules"
	"github.com/tidelock-raft/tidelock/cli/internal/lab/setups"
	"github.com/tidelock-raft/tidelock/cli/internal/lab/whole"
)

// errorLog keeps the lines of a log.
type errorLog struct {
	mu    sync.Mutex
	lines []string
}

// Write implements io.Writer.
func (l *errorLog) Write(line []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.lines = append(l.lines, string(line))
	return len(line), nil
}

// take returns the lines since the last call.
func (l *errorLog) take() (lines []string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	lines, l.lines = l.lines, nil
	return lines
}

func (o *operator) prepare(w *whole.World) {
	o.World = w
	if o.hasOtherLoads() {
		return
	}
	var log slog.Handler = slog.NewTextHandler(&o.logged, &slog.HandlerOptions{Level: slog.LevelError})
	if w.Options.Log != nil {
		log = slog.NewMultiHandler(log, w.Options.Log)
	}
	w.Options.Log = log
}

func (o *operator) start(w *whole.World) whole.Load {
	process := w.Network.Start(netip.MustParseAddr(operatorIP))
	w.Cleanup(process.Kill)
	w.Cleanup(o.reap)
	o.console = &console{w, process.Dial, w.Clients().Parsing}
	o.checkQuiet()
	return whole.Load{Tell: func(rules.Truth) {
		o.notice()
		o.tally.observe()
	}}
}

// hasOtherLoads reports whether the seed has a load other than tally and those with some names.
func (o *operator) hasOtherLoads(names ...string) bool {
	return slices.ContainsFunc(o.Parts, func(p whole.Part) bool {
		return p.Kind == whole.Work && p.Name != "tally" && !slices.Contains(names, p.Name)
	})
}

// knowsRound reports whether all strikes of this round are curable.
func (o *operator) knowsRound() bool {
	return !slices.ContainsFunc(o.Round.Struck, func(part string) bool {
		return !slices.Contains(curable(), part)
	})
}

// cure has the operator end the faults of a round, and checks the result.
func (o *operator) cure() {
	if !o.knowsRound() {
		return
	}
	o.Unsettle("the operator begins")
	isAhead := func(n rules.Node) bool { return n.Clock > 0 }
	if o.mayLose() && slices.ContainsFunc(o.Truth.Nodes, isAhead) { // it may be the last voter
		o.Allow("log_ahead")
	}
	if o.Truth.BackupsFail {
		o.Pass(2 * setups.BackupEvery)
	}
	if o.fork == nil {
		o.tally.writeSometimes()
	}
	kept := o.tally.onDisks()
	o.operate()
	o.checkSilence()
	o.endUnreported()
	if o.fork == nil {
		o.tally.checkWrites(kept)
	}
	o.app.checkDelivery()
	o.demand(ruleCured, "findings that were due", o.due == "" || o.raised[o.due],
		"nothing is said to be wrong, but %s was due", o.due)
	o.due = ""
	for cause := range o.raised {
		o.judge(ruleCured).Succeeds(cause, nil)
	}
	o.AfterHeal(func() {
		o.deleteSetAside()
		o.restoreMembers()
		o.restoreAddresses()
		o.awaitReplicas()
		o.checkQuiet()
	})
}

// checkSilence checks that no fault is left that a report without findings would have to name.
func (o *operator) checkSilence() {
	o.demand(ruleCured, "scripts", !o.app.hasCrashed,
		"nothing is said to be wrong, but a function of %s crashes", o.app.flawed)
	for _, h := range o.members() {
		isFull := false
		if h.isFilled() && h.Node != nil {
			free, size := h.Volume.Space("")
			isFull = free <= size/16
		}
		isDialed := !h.isLearner && len(o.members()) > 1
		isWrong := h.hasBadTLS() || h.lacksService || isFull || h.widen != nil ||
			isDialed && h.isAtOtherAddress()
		o.demand(ruleCured, "nodes", o.answers(h) && (h.isUnreached || !isWrong),
			"nothing is said to be wrong, but node %d is %+v", h.ID, h)
	}
}

// endUnreported ends the faults that no finding has to name, and takes the nodes that are no
// members any more out of the truth.
func (o *operator) endUnreported() {
	hasChanged := o.Truth.Cuts != nil
	for _, id := range o.IDs() {
		if h := o.host(id); h.isRemoved || h.isRetired {
			o.end(h)
			h.isRetired = true
			o.Forget(id)
		}
	}
	for _, h := range o.known() {
		if o.Authority != nil {
			renew(o, h)
			trust(o, h)
		}
		h.freeSpace()
		h.isUnreached = false
		repairServices(o, h)
		if h.settings != (settings{}) {
			h.settings, hasChanged = settings{}, true
			o.reboot(h)
		}
	}
	synchronize(o, nil)
	o.Truth.Cuts, o.app.flawed = nil, "" // if there was a flaw, a restore has replaced the script
	o.rewire()
	if o.mayLose() {
		o.KillGateway() // it may know only nodes that are gone
	}
	if hasChanged {
		o.Pass(settleTime)
	}
}

// restoreMembers adds nodes until three vote.
func (o *operator) restoreMembers() {
	for o.mayLose() && len(o.voters()) < 3 {
		o.AwaitVoter(faults.Join(o.World))
	}
}

// checkQuiet asks why while clients keep the machines of tally busy, unless other loads run. It
// leaves all replicas equal, and their logs durable.
func (o *operator) checkQuiet() {
	o.Rest()
	if !o.hasOtherLoads() {
		o.logged.take()
		stop := o.tally.keepBusy()
		defer stop()
		for range 2 {
			y := o.drawWay()
			y.hasToken = true
			r, err := o.console.why(y)
			findings := slices.DeleteFunc(r.Findings, o.Explains)
			o.demand(ruleQuiet, "reports", err == nil && len(findings) == 0,
				"%v of a healthy cluster: %+v, %v", y, findings, err)
		}
		stop()
	}
	o.tally.renew()
	o.Pass(2 * time.Second) // the loss of the last second of a log cannot be detected
	for _, h := range o.hosts {
		h.isHarmed, h.isStruck, h.wasFilled, h.spare, h.mend = false, false, false, nil, nil
		h.wasSqueezed = false
	}
	o.app.hasIssuerFailed, o.app.wasFlawed = false, false
	lines := o.logged.take()
	o.demand(ruleQuiet, "logs", lines == nil, "a healthy cluster has logged %q", lines)
}
