package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	etcdversion "go.etcd.io/etcd/api/v3/version"

	"github.com/tidelock-raft/tidelock/cli/internal/lab/testcluster"
)

const etcdPart testcluster.Section = "etcd"

// The data of https://etcd.io/docs/v3.6/op-guide/performance/.
const (
	storeKeyBytes   = 8
	storeValueBytes = 256
	maxStoreKeys    = 100_000_000 // have storeKeyBytes digits
)

var storeValue = strings.Repeat("v", storeValueBytes)

// storeLoad has the clients of a row for puts, and of one for reads.
type storeLoad struct {
	api                  string
	clients, connections int
	isSpread             bool // the connections go to all servers, not only to the leader
}

// storeLoads are the loads of etcd's page, and one of 100 clients. No load of the Go clients is
// spread, because Tidelock's client finds the leader by itself.
var storeLoads = []storeLoad{
	{throughGRPC, 1, 1, false}, {throughGRPC, 100, 100, false}, {throughGRPC, 1000, 100, false},
	{throughGRPC, 1000, 100, true},
	{goClient, 1, 1, false}, {goClient, 100, 100, false}, {goClient, 1000, 100, false},
}

// String names the load in the table.
func (l storeLoad) String() string {
	name := fmt.Sprintf("%s, %s clients", l.api, thousands(float64(l.clients)))
	if l.clients == 1 {
		name = l.api + ", 1 client"
	}
	if l.isSpread {
		name += ", all servers"
	}
	return name
}

// stores measures puts and reads on Tidelock and on etcd.
type stores struct {
	schedule
	program, dir, docs   string
	keys, clients, procs int

	rows []ratioRow
}

// compareEtcd is `compare etcd`.
func compareEtcd(f *flag.FlagSet, words []string) error {
	s := &stores{schedule: schedule{pairs: 5, warmUp: time.Second, duration: time.Second}}
	s.addFlags(f)
	f.StringVar(&s.program, "program", "tidelock", "absolute path of the program, or its name")
	f.StringVar(&s.dir, "dir", "", "where data go and are removed; a temporary directory")
	f.StringVar(&s.docs, "docs", "", "file whose part between markers is written; none")
	f.IntVar(&s.keys, "keys", 100_000, "different keys")
	f.IntVar(&s.clients, "clients", 1000, "most clients of a row; a busy host needs fewer")
	f.IntVar(&s.procs, "procs", defaultProcs(), "GOMAXPROCS of each server of both systems")
	if err := f.Parse(words); err != nil {
		return err
	}
	if min(s.keys, s.clients, s.procs) < 1 || s.keys > maxStoreKeys {
		return fmt.Errorf("-keys, -clients and -procs must be positive, and -keys at most %d",
			maxStoreKeys)
	}
	if err := s.check(); err != nil {
		return err
	}
	if err := inTemporary(s.dir, s.measureLoads); err != nil {
		return err
	}
	text := fmt.Sprintf("\n%s\n%s. etcd %s; GOMAXPROCS %d in every server; %s keys. %v.\n",
		ratioTable("etcd", s.rows), measuredIn(s.dir), etcdversion.Version, s.procs,
		thousands(float64(s.keys)), s.schedule)
	if _, err := fmt.Print(text); err != nil || s.docs == "" {
		return err
	}
	return etcdPart.Replace(s.docs, text)
}

// defaultProcs returns the number of threads that each of three nodes on this host would choose.
func defaultProcs() int {
	if runtime.NumCPU() < 3 {
		return 1
	}
	return runtime.GOMAXPROCS(0)
}

// measureLoads runs all loads on one cluster of each system.
func (s *stores) measureLoads(dir string) error {
	// All servers inherit the number of threads, and collect garbage as they do by default.
	err := errors.Join(os.Setenv("GOMAXPROCS", strconv.Itoa(s.procs)), os.Unsetenv("GOGC"))
	if err != nil {
		return err
	}
	d, err := deploy(s.program, filepath.Join(dir, "ours"), true, true,
		"--api.tls.ca", "certs/ca.pem")
	defer d.Close()
	if err == nil {
		err = d.runAll("certs client " + strings.Join([]string{rootUser, loadUser, unknownUser}, " "))
	}
	if err != nil {
		return fmt.Errorf("start Tidelock: %w", err)
	}
	ours := tidelockStore(d)
	c := new(cluster)
	defer c.Close()
	theirs, err := startEtcdStore(c, filepath.Join(dir, "theirs"), ours.certs)
	if err != nil {
		return fmt.Errorf("start etcd: %w", err)
	}
	if err := errors.Join(ours.stock(s.keys), theirs.stock(s.keys)); err != nil {
		return err
	}
	for _, isRead := range []bool{false, true} {
		for _, l := range storeLoads {
			l.clients, l.connections = min(l.clients, s.clients), min(l.connections, s.clients)
			if err := s.measureRow(l, isRead, ours, theirs); err != nil {
				return err
			}
		}
	}
	return nil
}

// measureRow measures a load on new connections.
func (s *stores) measureRow(l storeLoad, isRead bool, ours, theirs *store) error {
	row := ratioRow{name: "put, " + l.String()}
	if isRead {
		row.name = "read, " + l.String()
	}
	var sides [2]*storeClients
	for i, one := range []*store{ours, theirs} {
		c, err := one.connect(l, loadUser)
		defer c.Close()
		if err != nil {
			return fmt.Errorf("%s: connect to %s: %w", row.name, one.name, err)
		}
		c.keys, c.isRead, sides[i] = s.keys, isRead, c
	}
	if err := s.measure(&row, sides[0].lap, sides[1].lap); err != nil {
		return err
	}
	s.rows = append(s.rows, row)
	for _, c := range sides {
		leader, err := c.store.leader()
		if err == nil && leader != c.leader && s.pairs > 1 { // one pair only shows that the loads run
			err = errors.New("another server leads now")
		}
		if err != nil {
			return fmt.Errorf("%s: check the leader of %s: %w", row.name, c.store.name, err)
		}
	}
	return nil
}

// storeClients are the clients of a load on one store.
type storeClients struct {
	store         *store
	leader        int // when they connected
	clients, keys int
	isRead        bool
	connections   []storeConn
	puts          atomic.Int64
}

// lap is a runner. The clients run for a quarter of a lap before they are measured, while the
// servers of the other side finish their work.
func (c *storeClients) lap(d time.Duration) (outcome, error) {
	if _, err := c.run(d / 4); err != nil {
		return outcome{}, err
	}
	return meter(c.store.pids, c.run)(d)
}

// run puts the keys in sequence, or reads the first, and returns the requests a second.
func (c *storeClients) run(d time.Duration) (float64, error) {
	ctx, cancel := context.WithCancel(context.Background()) // a deadline would cost the servers time
	defer cancel()
	defer time.AfterFunc(d+patience, cancel).Stop()
	first := storeKey(0)
	return closedLoop(c.clients, d, func(client int) error {
		conn := c.connections[client%len(c.connections)]
		if !c.isRead {
			return conn.put(ctx, storeKey(int(c.puts.Add(1)-1)%c.keys))
		}
		value, err := conn.get(ctx, first)
		if err == nil && value != storeValue {
			return fmt.Errorf("a read has returned %q, want the %d bytes of a put", value, storeValueBytes)
		}
		return err
	})
}

func storeKey(i int) string { return fmt.Sprintf("%0*d", storeKeyBytes, i) }

// Close closes the connections.
func (c *storeClients) Close() {
	for _, conn := range c.connections {
		_ = conn.close() // no request is under way
	}
}
