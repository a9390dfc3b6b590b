package main

import (
	"cmp"
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"time"
)

// redisLoad is a load of redis-benchmark. That takes a number of requests, not a time, so each has
// a rate by which that is computed.
type redisLoad struct {
	command                     string
	connections, pipeline, rate int
}

var redisLoads = []redisLoad{
	{"SET", 50, 1, 20_000}, {"SET", 512, 1, 30_000},
	{"SET", 50, 16, 120_000}, {"ZADD", 50, 16, 70_000},
}

var redisRatePattern = regexp.MustCompile(`(?m)^"[A-Z]+","(\d+)`)

// pair is a row whose loads come from other programs. A load returns its requests a second.
type pair struct {
	name, beside string
	ours, theirs func(time.Duration) (float64, error)
}

// measureServers measures the rows of the program tidelock, with its defaults.
func (t *table) measureServers() (err error) {
	dir, err := os.MkdirTemp(t.Dir, "compare")
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(dir)) }()
	kv, err := deploy(t.program, filepath.Join(dir, "kv"), false, false)
	defer kv.Close()
	if err != nil {
		return err
	}
	ours, err := deploy(t.program, filepath.Join(dir, "ours"), false, false, "--script", "redis")
	defer ours.Close()
	if err != nil {
		return err
	}
	theirs, err := deployRedis(filepath.Join(dir, "theirs"))
	defer theirs.Close()
	if err != nil {
		return err
	}
	empty, err := net.Listen("tcp", loopback()+":0")
	if err != nil {
		return err
	}
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))
	server := http.Server{Handler: http.HandlerFunc(func(http.ResponseWriter, *http.Request) {})}
	defer server.Close()
	go func() { _ = server.Serve(empty) }() // ends with Close
	pids := slices.Concat(kv.pids(), ours.pids(), theirs.pids())
	for _, p := range slices.Concat(t.sessionPairs(kv), httpPairs(dir, kv.leader, empty.Addr()),
		t.redisPairs(ours.leader, theirs.leader)) {
		row := ratioRow{name: p.name, theirs: figure{name: p.beside}}
		err := t.servers.measure(&row, repeated(meter(pids, p.ours)), repeated(meter(pids, p.theirs)))
		if err != nil {
			return err
		}
		t.serverRows = append(t.serverRows, row)
	}
	return nil
}

func (t *table) sessionPairs(kv *deployment) (all []pair) {
	for _, clients := range []int{64, 256} {
		bench := func(flags string) func(time.Duration) (float64, error) {
			return func(d time.Duration) (float64, error) {
				n, err := kv.benchWith(fmt.Sprintf("--warm-up %v --duration %v --keys %d --clients %d %s",
					t.LeadIn, d, t.Keys, clients, flags))
				return float64(n) / d.Seconds(), err
			}
		}
		name := fmt.Sprintf("`tidelock bench` with sessions, %d clients", clients)
		all = append(all, pair{name, "without sessions", bench(""), bench("--no-session")})
	}
	return all
}

func httpPairs(dir, ours string, empty net.Addr) []pair {
	return []pair{{
		fmt.Sprintf("HTTP writes, %d connections", apiClients), "empty net/http handler, 1 thread",
		func(d time.Duration) (float64, error) {
			n, err := tidelockPut.load(dir, ours, false, d)
			return float64(n) / d.Seconds(), err
		}, func(d time.Duration) (float64, error) {
			n, err := tidelockPut.send(dir, empty.String(), false, d)
			return float64(n) / d.Seconds(), err
		},
	}}
}

func (t *table) redisPairs(ours, theirs string) (all []pair) {
	for _, l := range redisLoads {
		on := func(address string) func(time.Duration) (float64, error) {
			return func(d time.Duration) (float64, error) { return l.run(address, t.Keys, d) }
		}
		name := fmt.Sprintf("Redis `%s`, %d connections", l.command, l.connections)
		if l.pipeline > 1 {
			name += fmt.Sprintf(", `-P %d`", l.pipeline)
		}
		all = append(all, pair{name, "Redis with two replicas", on(ours), on(theirs)})
	}
	return all
}

// run takes about d, and returns the requests a second. The program fails if any gets an error.
func (l redisLoad) run(address string, keys int, d time.Duration) (float64, error) {
	requests := max(int(float64(l.rate)*d.Seconds()), l.connections*l.pipeline)
	flags := fmt.Sprintf("-r %d -t %s -c %d -P %d -n %d", keys, l.command, l.connections, l.pipeline,
		requests)
	host, port, _ := net.SplitHostPort(address)
	args := append(strings.Fields(flags), "--csv", "-h", host, "-p", port)
	out, err := exec.Command("redis-benchmark", args...).CombinedOutput()
	if err != nil {
		return 0, fmt.Errorf("redis-benchmark: %w: %s", err, out)
	}
	rate, err := numberIn(out, redisRatePattern)
	return float64(rate), err
}

// deployRedis starts a redis-server and two replicas of it, all of which sync every write. The
// deployment has to be closed even after an error.
func deployRedis(dir string) (*deployment, error) {
	d := &deployment{program: "redis-server", dir: dir}
	addresses, err := freeAddresses(3)
	if err != nil {
		return d, err
	}
	d.leader = addresses[0]
	for i, address := range addresses {
		host, port, _ := net.SplitHostPort(address)
		line := fmt.Sprintf("--bind %s --port %s --dir %d --appendonly yes --appendfsync always "+
			"--repl-diskless-sync-delay 0", host, port, i)
		if i > 0 {
			line += " --replicaof " + strings.Replace(d.leader, ":", " ", 1)
		}
		if err := os.MkdirAll(filepath.Join(dir, strconv.Itoa(i)), 0o700); err != nil {
			return d, err
		}
		if err := d.start(line, "--save", ""); err != nil {
			return d, err
		}
	}
	var failed error
	err = await(func() bool {
		out, err := exec.Command("redis-cli", "-u", "redis://"+d.leader, "info", "replication").Output()
		if errors.Is(err, exec.ErrNotFound) {
			failed = err
		}
		return failed != nil || strings.Count(string(out), "state=online") == 2
	})
	return d, cmp.Or(failed, err)
}
