package whole

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/lab/rules"
	"github.com/tidelock-raft/tidelock/cli/internal/program/progress"
	"github.com/tidelock-raft/tidelock/cli/internal/recovery/datadir"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/plugins"
	"github.com/tidelock-raft/tidelock/plugins/server"
	"github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/transport/client"
)

// noticeTime is enough for all nodes to survey each other.
const noticeTime = 12 * time.Second

// estate is a site whose name leads to several histories. The rules of a Site forbid that, so
// Site.Hosts is empty.
type estate struct {
	*Site
	t       *testing.T
	named   []*Host // in DNS
	parsing sync.Mutex
}

// withEstate runs a test with a new cluster of three hosts.
func withEstate(t *testing.T, test func(e *estate, first []*Host)) {
	withAdjustedEstate(t, nil, test)
}

// withAdjustedEstate is withEstate with Options.Adjust.
func withAdjustedEstate(
	t *testing.T, adjust func(*server.Config), test func(e *estate, first []*Host),
) {
	Run(t, Options{Script: teller, Adjust: adjust}, func(t *testing.T, c *Cluster) {
		c.Site = (&World{Cluster: c}).newSite(Discovery{})
		e := &estate{Site: c.Site, t: t}
		first := e.add(MinVoters)
		e.run(first...)
		wait, _ := e.Init(first[0], 0, Patience)
		e.Check(wait())
		test(e, first)
	})
}

// add adds empty hosts to DNS.
func (e *estate) add(n int) (hosts []*Host) {
	for range n {
		hosts = append(hosts, e.newHost())
	}
	e.publish(e.named, hosts)
	return hosts
}

func (e *estate) publish(lists ...[]*Host) {
	e.named = slices.Concat(lists...)
	e.Names.publish(e.named)
}

// run starts hosts at the same instant, and lets them settle.
func (e *estate) run(hosts ...*Host) {
	var starting sync.WaitGroup
	errs := make([]error, len(hosts))
	for i, h := range hosts {
		starting.Go(func() { errs[i] = h.TryStart() }) // ends within Patience
	}
	starting.Wait()
	e.Check(errors.Join(errs...))
	e.Pass(noticeTime)
}

func kill(hosts ...*Host) {
	for _, h := range hosts {
		h.Kill()
	}
}

// lose saves a backup of a cluster, kills its hosts, and takes them out of DNS.
func (e *estate) lose(hosts []*Host) (backup string) {
	backup = e.save(hosts[0])
	kill(hosts...)
	e.publish()
	return backup
}

func (e *estate) save(h *Host) string {
	file := must(os.CreateTemp(e.Dir, "backup"))
	defer file.Close()
	e.Check(h.Backup(e.t.Context(), file))
	return file.Name()
}

// restore restores a backup on hosts that are down: offline under a new name of the cluster, or
// else as beside a waiting node.
func (e *estate) restore(backup, newName string, hosts ...*Host) {
	for _, h := range hosts {
		name := e.name
		if newName != "" {
			name = newName
		}
		c := must(server.Config{ID: 1, Cluster: name, Listen: h.PeerAddr(), Dir: h.Path()}.Complete())
		must(datadir.Restore(datadir.RestoreRequest{
			File: backup, Dir: filepath.Join(h.Path(), "node1"), Cluster: name, Members: c.Members(),
			IsForming: newName == "", Store: c.Store.Name, Machine: c.Machine.Name,
			StoreOptions: map[string]string{"segment": SegmentBytes}, Meter: progress.New(os.Stderr),
			Env: plugins.Env{Node: 1, Cluster: core.ClusterIDOf(name), Log: e.logger()},
		}))
	}
}

// runAs is run with another name of the cluster, unless that is empty.
func (e *estate) runAs(name string, hosts ...*Host) {
	before := e.name
	if name != "" {
		e.name = name
	}
	e.run(hosts...)
	e.name = before
}

// writers returns the hosts that acknowledge a write, and checks that just those are ready.
func (e *estate) writers(hosts ...*Host) []*Host {
	e.t.Helper()
	return slices.DeleteFunc(slices.Clone(hosts), func(h *Host) bool {
		ctx, cancel := context.WithTimeout(e.t.Context(), time.Second)
		defer cancel()
		_, err := h.Call(ctx, "put", "probe", 1)
		if g := h.Group(); (err == nil) != (g.Leader != 0 && g.Unready == "") {
			e.t.Errorf("%v: a write gets %v, but the status has %q", h.IP, err, g.Unready)
		}
		return err != nil
	})
}

func (e *estate) wantWriters(hosts []*Host, want int) {
	e.t.Helper()
	if got := e.writers(hosts...); len(got) != want {
		e.t.Errorf("%v acknowledge writes, want %d of %v", addressesOf(got), want, addressesOf(hosts))
	}
}

func apisOf(hosts []*Host) (list []string) {
	for _, h := range hosts {
		list = append(list, h.API)
	}
	return list
}

// operate runs raft-client with some hosts as its endpoints; nil: the words name them.
func (e *estate) operate(at []*Host, words ...string) (string, error) {
	operator := rules.NewOperator(rules.Config{Dial: e.Dial, Parsing: &e.parsing}, rules.Truth{})
	if at != nil {
		words = append(words, "--endpoints", strings.Join(apisOf(at), ","))
	}
	return operator.Operate(e.t.Context(), words...)
}

// wantReport checks cluster status and why at some hosts. Without texts, all must be well.
func (e *estate) wantReport(at []*Host, texts ...string) {
	e.t.Helper()
	for _, command := range []string{"status", "why"} {
		out, err := e.operate(at, "cluster", command)
		e.t.Log(out)
		isUnhealthy := err != nil && strings.Contains(err.Error(), "exit code 5")
		if isUnhealthy != (texts != nil) || err != nil && !isUnhealthy {
			e.t.Errorf("%s at %v: got %v, want %q", command, addressesOf(at), err, texts)
		}
		for i, ok := 0, true; command == "why" && i < len(texts); i++ {
			if _, out, ok = strings.Cut(out, texts[i]); !ok {
				e.t.Errorf("why at %v lacks %q, or has it too early", addressesOf(at), texts[i])
			}
		}
	}
}

// connect returns a client of the name.
func (e *estate) connect() *client.Client {
	c := must(client.New(client.Config{
		Endpoints: []string{fmt.Sprint(serviceName, ":", siteAPIPort)}, Dial: e.Dial,
		Resolve: func(context.Context, string) ([]string, error) { return e.Names.resolve(0) },
		Timeout: Patience,
	}))
	e.t.Cleanup(func() { _ = c.Close() })
	return c
}

// wantChoice checks that the write of a client reaches the history of a host.
func (e *estate) wantChoice(c *client.Client, h *Host) {
	e.t.Helper()
	put := client.Request{Kind: core.RequestCommand, Data: must(scripting.EncodeCall("put", "k", 1))}
	_, err := c.Do(e.t.Context(), put)
	if errors.Is(err, client.ErrRestored) {
		_, err = c.Do(e.t.Context(), put)
	}
	if got, _ := c.Origin(e.t.Context()); err != nil || got.History.ID != h.Status().History.ID {
		e.t.Errorf("a write to %v gets %v, want history %v", got, err, h.Status().History.ID)
	}
}

func TestOneRestoredFounderServesAtMost(t *testing.T) {
	for name, start := range map[string]func(*estate, []*Host) (writers int){
		"at once": func(e *estate, hosts []*Host) int {
			e.runAs("second", hosts...)
			return min(len(e.writers(hosts...)), 1)
		},
		"minutes apart": func(e *estate, hosts []*Host) int {
			for _, h := range hosts {
				e.runAs("second", h)
				e.wantWriters(hosts[:1], 1)
				e.Pass(time.Minute)
			}
			kill(hosts...)
			e.runAs("second", hosts[1])
			e.wantWriters(hosts[1:2], 0) // it has not forgotten the first
			e.runAs("second", hosts[0], hosts[2])
			e.wantWriters(hosts[:1], 1)
			return 1
		},
		"before DNS has them": func(e *estate, hosts []*Host) int {
			e.publish()
			e.runAs("second", hosts...)
			e.wantWriters(hosts, len(hosts))
			e.publish(hosts)
			e.Pass(noticeTime)
			return 1
		},
	} {
		t.Run(name, func(t *testing.T) {
			withEstate(t, func(e *estate, old []*Host) {
				backup := e.lose(old)
				hosts := e.add(3)
				e.restore(backup, "second", hosts...)
				writers := start(e, hosts)
				e.wantWriters(hosts, writers)
				kill(hosts...)
				e.runAs("second", hosts...)
				e.wantWriters(hosts, writers)
				kept := append(e.writers(hosts...), hosts[0])[0]
				for _, h := range hosts {
					e.wantReport([]*Host{h}, "error other_history", "you keep history")
					if g := h.Group(); h != kept && !strings.Contains(g.Unready, "keep one of them") {
						e.t.Errorf("%v says %q", h.IP, g.Unready)
					}
				}
				others := slices.DeleteFunc(slices.Clone(hosts), func(h *Host) bool { return h == kept })
				for _, h := range others {
					h.Kill()
					h.LoseDisk()
				}
				e.runAs("second", others...)
				e.Pass(noticeTime)
				e.wantWriters(hosts, len(hosts))
				e.wantReport(hosts)
			})
		})
	}
}

func TestOldHostsReturn(t *testing.T) {
	for name, c := range map[string]struct {
		names     []string // of the cluster after each restore; empty: as before
		returning int
		isInDNS   bool
	}{
		"one":                  {[]string{""}, 1, true},
		"all":                  {[]string{""}, 3, true},
		"outside of DNS":       {[]string{""}, 2, false},
		"another name":         {[]string{"second"}, 3, true},
		"another name, no DNS": {[]string{"second"}, 2, false},
		"two restores":         {[]string{"", ""}, 3, true},
		"two other names":      {[]string{"second", "third"}, 3, true},
	} {
		t.Run(name, func(t *testing.T) {
			withEstate(t, func(e *estate, old []*Host) {
				earlier := e.connect()
				e.wantChoice(earlier, old[0])
				hosts := old
				for _, name := range c.names {
					backup := e.lose(hosts)
					hosts = e.add(3)
					e.restore(backup, name, hosts[0])
					e.runAs(name, hosts...)
				}
				e.wantReport(hosts)
				old = old[:c.returning]
				if c.isInDNS {
					e.publish(old, hosts)
				}
				e.run(old...)
				e.wantWriters(old, 0)
				e.wantWriters(hosts, len(hosts))
				for _, at := range [][]*Host{old[:1], hosts[:1], slices.Concat(old, hosts)} {
					e.wantReport(at, "old hosts have returned", "1. stop node 1 at "+old[0].API)
				}
				e.wantChoice(e.connect(), hosts[0])
				e.wantChoice(earlier, hosts[0])
				kill(old...)
				e.publish(hosts)
				e.Pass(noticeTime)
				e.wantReport(hosts)
			})
		})
	}
}

// TestBothOfTwoRestoresReportTheOther restores a backup again after the first has left DNS.
func TestBothOfTwoRestoresReportTheOther(t *testing.T) {
	for name, c := range map[string]struct{ wasDown, isInDNS bool }{
		"it returns to DNS": {true, true}, "it returns": {true, false}, "it runs on": {false, false},
	} {
		t.Run(name, func(t *testing.T) {
			withEstate(t, func(e *estate, old []*Host) {
				backup := e.lose(old)
				var first, second []*Host
				for _, hosts := range []*[]*Host{&first, &second} {
					if c.wasDown {
						kill(first...)
					}
					e.publish()
					*hosts = e.add(3)
					e.restore(backup, "", (*hosts)[0])
					e.run(*hosts...)
				}
				if c.isInDNS {
					e.publish(first, second)
				}
				if c.wasDown {
					e.run(first...)
				}
				e.Pass(noticeTime)
				for _, hosts := range [][]*Host{first, second} {
					e.wantWriters(hosts, len(hosts))
					e.wantReport(hosts, "error other_history")
					operator{e.Cluster}.answers(hosts[1].API+"/metrics", "",
						`tidelock_findings{cause="other_history",severity="error"} 1`)
				}
			})
		})
	}
}

// TestOldMajorityReturnsAfterARecovery has the machine shop on both sides.
func TestOldMajorityReturnsAfterARecovery(t *testing.T) {
	withEstate(t, func(e *estate, hosts []*Host) {
		must(e.operate(hosts, "machine", "create", "shop", "--script", "kv"))
		put := client.Request{Kind: core.RequestCommand, Data: must(scripting.EncodeCall("put", "k", 1))}
		earlier := must(e.connect().On("shop"))
		must(earlier.Do(e.t.Context(), put))
		old, survivor, id := hosts[:2], hosts[2], hosts[2].Status().Node
		kill(hosts...)
		r := datadir.RecoverRequest{
			Paths: []string{filepath.Join(survivor.Path(), fmt.Sprint("node", id))},
		}
		r.Confirm = must(datadir.Recover(r)).Confirm
		must(datadir.Recover(r))
		e.run(survivor)
		_, _ = earlier.Do(e.t.Context(), put) // it meets the survivor
		e.StartGateway(old[0].ID, old[1].ID, survivor.ID)
		e.Pass(noticeTime)
		e.run(old...)
		outside := must(client.New(client.Config{Endpoints: []string{GatewayAddr}, Dial: e.Dial}))
		defer outside.Close()
		e.wantChoice(outside, survivor) // the gateway has chosen already
		e.wantWriters(hosts, len(hosts))
		for _, at := range [][]*Host{old[:1], {survivor}, hosts} {
			e.wantReport(at, "error other_history", "recovered without this node",
				"stop it permanently")
		}
		put.Data = must(scripting.EncodeCall("put", "late", 1))
		must(earlier.Do(e.t.Context(), put)) // it stays with the survivor
		shop := must(survivor.Machine(e.t.Context(), "shop"))
		if must(shop.Query(e.t.Context(), "get", "late")) == nil {
			e.t.Error("the old hosts have taken a write of a client that knows the survivor")
		}
		for i, c := range []*client.Client{must(e.connect().On("shop")), e.connect()} {
			if _, err := c.Do(e.t.Context(), put); err == nil {
				e.t.Errorf("client %d: the old hosts have taken a write", i)
			}
		}
		e.run(e.add(2)...) // they wait
		kill(old...)
		e.Pass(noticeTime)
		e.run(old...)
		e.wantWriters(old, 0)
		from := fmt.Sprint(old[0].Status().Node)
		e.wantReport(hosts, "stop it permanently, and keep its data directory")
		if _, err := e.operate(nil, "cluster", "snapshot", "save", filepath.Join(e.Dir, "shop.snap"),
			"--on-machine", "shop", "--from", from, "--endpoints", from+"="+old[0].API); err != nil {
			e.t.Errorf("an old node that serves no clients must still be saved: %v", err)
		}
	})
}

func TestTrialTakesNoClientsFromItsCluster(t *testing.T) {
	withEstate(t, func(e *estate, old []*Host) {
		must(e.operate(old, "machine", "create", "shop", "--script", "kv"))
		earlier := must(e.connect().On("shop"))
		get := client.Request{Kind: core.RequestQuery, Data: must(scripting.EncodeCall("get", "k"))}
		must(earlier.Do(e.t.Context(), get))
		backup, trial := e.save(old[0]), e.newHost()
		e.restore(backup, "trial", trial)
		e.runAs("trial", trial) // it has the names of the live cluster, but is not in DNS
		e.wantReport(old)
		e.wantChoice(e.connect(), old[0])

		e.publish(old, []*Host{trial})
		empty := e.add(1)[0]
		e.Pass(noticeTime)
		e.run(empty)
		if d := empty.Status().Discovery; d.Cause != core.WaitsForHistory {
			e.t.Errorf("an empty node is %s: %s", d.State, d.Reason)
		}
		kill(empty)
		e.publish(old, []*Host{trial})
		e.wantWriters(old, len(old))
		e.wantReport(old, "old hosts have returned", "you keep history")
		e.wantChoice(e.connect(), old[0])
		for range 2 { // it looks up the name again
			_, _ = earlier.Status(e.t.Context(), "")
			e.Pass(time.Second)
		}
		for _, endpoint := range earlier.Endpoints() { // and meets the descendant
			_, _ = earlier.Status(e.t.Context(), endpoint)
		}
		for i, c := range []*client.Client{must(e.connect().On("shop")), earlier} {
			if _, err := c.Do(e.t.Context(), get); err != nil {
				e.t.Errorf("client %d: %v", i, err)
			}
		}
	})
}

func TestRunningGatewayLeavesAHistoryForItsDescendant(t *testing.T) {
	withEstate(t, func(e *estate, old []*Host) {
		next := e.add(2)
		e.StartGateway(old[0].ID, old[1].ID, old[2].ID, next[0].ID, next[1].ID)
		e.Pass(noticeTime)
		e.restore(e.save(old[0]), "second", next[0])
		e.publish(next)
		e.runAs("second", slices.Concat(next, e.add(1))...)
		c := must(client.New(client.Config{Endpoints: []string{GatewayAddr}, Dial: e.Dial}))
		defer c.Close()
		e.wantChoice(c, next[0])
	})
}
