// Package commands enables the commands of a core.CommandLister. The leader asks the members for
// the commands of their binaries, and writes its decision to the log as a core.CommandList.
//
// Replicas agree because package session judges each call by that list, and stops at an enabled
// command that the binary lacks. This package keeps nodes from stopping. It never refuses a call,
// because an earlier attempt may have run. It only delays a call until the list is up to date.
//
// Read next: decide.go, which has the rules.
package commands

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"
	"unicode/utf8"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/access"
	"github.com/tidelock-raft/tidelock/core/directory"
	"github.com/tidelock-raft/tidelock/core/session"
	"github.com/tidelock-raft/tidelock/transport/api"
)

const (
	// period is the time between two rounds of questions.
	period = 100 * time.Millisecond

	// maxReportBytes leaves room in a core.CommandList for the nodes that each command waits for.
	maxReportBytes = session.MaxCommandsBytes / 8
)

// Config describes the node of an Enabler. All fields but Lister are required.
type Config struct {
	Node    core.NodeID
	Machine string             // the name of the plugin
	Lister  core.CommandLister // nil: the machine is none
	Log     *slog.Logger

	Timeout time.Duration // of a question to a member, and of the entry with a list

	Service core.Service             // the node
	Group   func() core.GroupStatus  // of core.DefaultGroup
	Applied func() *core.CommandList // as of the newest applied entry

	CheckedFrom func() core.Index // session.Machine.CheckedFrom
	Compact     func(core.Index)  // takes a snapshot, and removes the entries up to an index

	// Ask returns the result of Enabler.Report at a member, which may be this node.
	Ask func(context.Context, core.NodeID) ([]byte, error)
}

// Enabler is the part of one node. Its methods may be called from several goroutines.
type Enabler struct {
	config Config
	own    report

	// settled is the newest term in which this node, as the leader, has applied all entries of earlier
	// terms, and has brought the list up to date.
	settled atomic.Uint64

	// Only for the goroutine of Run.
	term    core.Term  // the newest in which this node has led
	backlog core.Index // no entry of an earlier term follows it
	lacking string     // the commands that were logged as missing
	dropped core.Index // the last argument of Config.Compact
}

// New returns an Enabler, or says what is wrong with the commands of the machine.
func New(c Config) (*Enabler, error) {
	e := &Enabler{config: c}
	if c.Lister == nil {
		return e, nil
	}
	e.own = report{true, slices.Sorted(slices.Values(c.Lister.Commands()))}
	for _, name := range e.own.Names {
		if name == "" || !utf8.ValidString(name) {
			return nil, fmt.Errorf("machine %s: the name of a command must be UTF-8 text, got %.64q",
				c.Machine, name)
		}
	}
	if n := len(e.Report()); n > maxReportBytes {
		return nil, fmt.Errorf("machine %s: the names of the commands have %d bytes, at most %d are "+
			"allowed", c.Machine, n, maxReportBytes)
	}
	return e, nil
}

// Report returns what this node tells the leader.
func (e *Enabler) Report() []byte { return directory.Encode(e.own) }

// Run keeps the list up to date while this node leads, and the log free of unchecked calls, until
// ctx ends.
func (e *Enabler) Run(ctx context.Context) {
	if !e.own.IsListed {
		return
	}
	ticker := time.NewTicker(period)
	defer ticker.Stop()
	for {
		e.warnOfLacking()
		e.dropUnchecked()
		if g := e.config.Group(); e.isDue(g) && e.update(ctx, g.Members) {
			e.settled.Store(uint64(g.Term))
		}
		select {
		case <-ticker.C:
		case <-ctx.Done():
			return
		}
	}
}

// dropUnchecked removes the calls before the first list from the log of this node. A later binary
// would otherwise replay those calls, and run a refused call.
func (e *Enabler) dropUnchecked() {
	if first := e.config.CheckedFrom(); first > e.dropped {
		e.config.Compact(first)
		e.dropped = first
	}
}

// isDue reports whether this node has to decide. A leader that is about to stop at an entry of an
// earlier term must not disable a command first.
func (e *Enabler) isDue(g core.GroupStatus) bool {
	if g.Role != "leader" || g.FeatureLevel < core.ServedLevel {
		return false
	}
	if e.term != g.Term {
		e.term, e.backlog = g.Term, g.LastIndex
	}
	return g.AppliedIndex >= e.backlog
}

// update asks the members, and reports whether the list is up to date afterwards.
func (e *Enabler) update(ctx context.Context, members []core.MemberStatus) bool {
	p, before := e.ask(ctx, members), e.config.Applied()
	switch {
	case before == nil && !p.hasMajority():
		e.config.Log.Warn("calls wait until a majority of the voters have said which commands they " +
			"support; the node keeps asking. Start the voters that are down")
		return false
	case before == nil && p.hasUnlisted(): // that member would stop at the next call
		return true
	case before == nil:
		return e.propose(ctx, p.decide(core.CommandList{Machine: e.config.Machine}))
	}
	next := p.decide(*before)
	return isSame(*before, next) || e.propose(ctx, next)
}

// ask asks the members for their commands.
func (e *Enabler) ask(ctx context.Context, members []core.MemberStatus) poll {
	ctx, cancel := context.WithTimeout(ctx, e.config.Timeout)
	defer cancel()
	p := make(poll, len(members))
	var asking sync.WaitGroup
	for i, s := range members {
		m := &p[i]
		m.id, m.isVoter = s.ID, s.Role == "voter" || s.Outgoing
		if m.isLeader = s.ID == e.config.Node; m.isLeader {
			m.report = &e.own
		} else {
			asking.Go(func() { m.report = e.reportOf(ctx, s.ID) }) // ends with ctx
		}
	}
	asking.Wait()
	return p
}

// reportOf returns the report of a member, or nil if it sends no valid one.
func (e *Enabler) reportOf(ctx context.Context, id core.NodeID) *report {
	r := new(report)
	data, err := e.config.Ask(ctx, id)
	if err != nil || len(data) > maxReportBytes || json.Unmarshal(data, r) != nil {
		return nil
	}
	return r
}

// propose reports whether a list was applied. Otherwise the next round decides again.
func (e *Enabler) propose(ctx context.Context, c core.CommandList) bool {
	ctx, cancel := context.WithTimeout(ctx, e.config.Timeout)
	defer cancel()
	stamp := access.Stamp{Content: access.OfCommands, User: access.NodeUser}
	_, err := new(api.Sender).Do(ctx, e.config.Service, core.Request{
		Group: core.DefaultGroup, Kind: core.RequestStamped, Local: true,
		Data: append(stamp.Append(nil), directory.Encode(c)...),
	}, api.Retry{})
	if _, isRefused := errors.AsType[*core.Failure](err); isRefused {
		e.config.Log.Warn("the cluster refused to update the list of enabled commands; the node "+
			"retries", "err", err)
	} else if err == nil {
		e.config.Log.Info("commands are enabled", "enabled", c.Enabled, "waiting", c.Waiting)
	}
	return err == nil
}

// warnOfLacking logs the enabled commands that this binary lacks, whenever they change.
func (e *Enabler) warnOfLacking() {
	var names []string
	if c := e.config.Applied(); c != nil {
		names = slices.DeleteFunc(slices.Clone(c.Enabled), e.has)
	}
	lacking := strings.Join(names, ", ")
	switch {
	case lacking == e.lacking:
	case lacking == "":
		e.config.Log.Info("this binary has all enabled commands", "part", "commands")
	default:
		e.config.Log.Warn("this node will stop at the next call of an enabled command that its binary "+
			"lacks; run a binary that has them", "part", "commands", "cause", lacking)
	}
	e.lacking = lacking
}

// has reports whether this binary has a command.
func (e *Enabler) has(name string) bool {
	_, ok := slices.BinarySearch(e.own.Names, name)
	return ok
}
