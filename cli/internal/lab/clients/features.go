package main

// The table of features compares what one feature costs with a peer, or with a floor. Each system
// has three servers without TLS. The two sides of a row take turns at laps. A figure is a wall
// time, or the processor time of this process, of Python and of the servers of that side.

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/lab/testcluster"
)

const featuresSection testcluster.Section = "features"

const featuresHead = `
| feature | figure | Tidelock | compared with | | ratio |
|---|---|--:|--:|---|--:|
`

// feature is a row of the table.
type feature struct {
	name, figure, peer string
	ours, theirs       gauge
}

// gauge runs a lap, and returns its figure in seconds. It panics with a labError if a call fails.
type gauge func() float64

// labError is an error that ends the table.
type labError struct{ error }

func check(err error) {
	if err != nil {
		panic(labError{err})
	}
}

func must[T any](v T, err error) T {
	check(err)
	return v
}

// showroom has the servers of the table.
type showroom struct {
	*bench
	ctx     context.Context
	cluster *testcluster.Cluster
	at      string // the client address of the leader, which leads all machines that are measured
	redis   []server
	redisAt string
	python  *child
	mockAt  string
	closers []func()
}

func measureFeatures(ctx context.Context, o options) (err error) {
	only, err := regexp.Compile(o.only)
	if err != nil {
		return err
	}
	b, err := newBench(ctx, o, []string{"sh", "-c", "redis-server -v | grep -o 'Redis.*v=[0-9.]*'"})
	if err != nil {
		return err
	}
	s := &showroom{bench: b, ctx: ctx}
	defer func() {
		for _, f := range slices.Backward(s.closers) {
			f()
		}
		switch cause := recover().(type) {
		case nil:
		case labError:
			err = cause.error
		default:
			panic(cause)
		}
	}()
	s.start()
	b.print(featuresHead)
	for f := range s.features(only.MatchString) {
		b.print(f.measure(o.laps))
	}
	if o.only != "" {
		b.docs = ""
	}
	b.warmUp = o.lap
	return b.publish(featuresSection)
}

// measure runs a lap of each side to warm it, and returns the row for some further laps.
func (f feature) measure(laps int) string {
	var ours, theirs []float64
	for range laps + 1 {
		ours, theirs = append(ours, f.ours()), append(theirs, f.theirs())
	}
	a, b := median(ours[1:]), median(theirs[1:])
	return fmt.Sprintf("| %s | %s | %s | %s | %s | %.2f |\n", f.name, f.figure, shown(a), shown(b),
		f.peer, a/b)
}

// shown formats seconds with three digits.
func shown(seconds float64) string {
	for _, unit := range []string{"s", "ms"} {
		if seconds >= 0.9995 {
			return fmt.Sprintf("%.3g %s", seconds, unit)
		}
		seconds *= 1000
	}
	return fmt.Sprintf("%.3g µs", seconds)
}

// start starts all servers.
func (s *showroom) start() {
	check(os.Chmod(s.dir, 0o711)) // PostgreSQL may run as another user
	site := must(newSite(s.ctx, s.options))
	s.postgres.allowsPlain = true
	s.closers = append(s.closers, s.postgres.stop)
	check(s.postgres.start(s.ctx, s.options, nil, site.path("certs")))
	s.postgres.url = strings.Replace(s.postgres.url, "verify-full", "disable", 1)
	for i, port := range must(testcluster.FreePorts(nodes)) {
		s.addRedis(port, i > 0)
	}
	mock := must(net.Listen("tcp", "127.0.0.1:0"))
	s.mockAt, s.closers = mock.Addr().String(), append(s.closers, func() { _ = mock.Close() })
	go func() { // ends with the listener
		_ = http.Serve(mock, http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			_, _ = w.Write([]byte("{}"))
		}))
	}()
	config := filepath.Join(s.dir, "features.ini")
	check(os.WriteFile(config, []byte("[service.mock]\nurl = http://"+s.mockAt+"/\n"), 0o600))
	s.cluster = must(startNodes(s.ctx, s.options, s.project, 2048, "--memory-limit", "1GiB",
		"--config", config, "--script", s.script(), "--api.redis.machine", "redis"))
	s.closers = append(s.closers, func() { _ = s.cluster.Close() })
	s.at = must(s.cluster.AwaitLeader(s.ctx)).API
	s.python = must(startChild("Python", s.project.command(s.ctx, s.options.python, "features.py",
		"http://"+s.at, s.postgres.url)))
	s.closers = append(s.closers, s.python.stop)
}

func (s *showroom) script() string { return filepath.Join(s.project.dir, "features.lua") }

// addRedis starts a Redis that syncs every write.
func (s *showroom) addRedis(port int, isReplica bool) {
	dir := must(os.MkdirTemp(s.dir, "redis-"))
	c := exec.Command("redis-server", "--bind", "127.0.0.1", "--port", strconv.Itoa(port),
		"--dir", dir, "--save", "", "--appendonly", "yes", "--appendfsync", "always",
		"--repl-diskless-sync-delay", "0", "--auto-aof-rewrite-percentage", "0")
	if _, primary, _ := net.SplitHostPort(s.redisAt); isReplica {
		c.Args = append(c.Args, "--replicaof", "127.0.0.1", primary)
	} else {
		s.redisAt = fmt.Sprint("127.0.0.1:", port)
	}
	r := must(serve(s.ctx, c, syscall.SIGKILL, dir+".log", port))
	s.redis, s.closers = append(s.redis, r), append(s.closers, r.stop)
}

// tidelock runs a command of the program on the cluster.
func (s *showroom) tidelock(args ...string) string {
	c := exec.CommandContext(s.ctx, s.program, args...)
	c.Env = append(c.Environ(), "RAFT_ENDPOINTS="+s.at, "RAFT_TIMEOUT=1m")
	return must(output(c))
}

// create creates a machine, and has it led by the node that the clients call.
func (s *showroom) create(name, script string) {
	s.tidelock("machine", "create", name, "--script", script)
	leader := must(s.cluster.AwaitLeader(s.ctx))
	s.tidelock("cluster", "transfer", fmt.Sprint(leader.ID), "--on-machine", name)
}

// inPython runs a request of features.py.
func (s *showroom) inPython(request ...any) (result float64) {
	check(s.python.ask(string(must(json.Marshal(request))), &result))
	return result
}

// The processes of each system.

func (s *showroom) nodePIDs() (pids []int) {
	for _, n := range s.cluster.Members() {
		pids = append(pids, n.PID())
	}
	return pids
}

func (s *showroom) redisPIDs() (pids []int) {
	for _, r := range s.redis {
		pids = append(pids, r.PID())
	}
	return pids
}

func (s *showroom) postgresPIDs() (pids []int) {
	for _, p := range s.postgres.servers {
		children := must(os.ReadFile(fmt.Sprintf("/proc/%d/task/%[1]d/children", p.PID())))
		for word := range strings.FieldsSeq(string(children)) {
			pids = append(pids, must(strconv.Atoi(word)))
		}
	}
	return pids
}

// cost returns a gauge that repeats work for a lap. Its figure is the processor time for each of
// the units that one call of work does.
func (s *showroom) cost(servers func() []int, units int, work func()) gauge {
	return func() float64 {
		pids := append(servers(), os.Getpid(), s.python.command.Process.Pid)
		before, n := testcluster.ProcessorTime(pids...), 0
		for began := time.Now(); n == 0 || time.Since(began) < s.lap; n += units {
			check(s.ctx.Err())
			work()
		}
		return max(testcluster.ProcessorTime(pids...)-before, testcluster.Tick).Seconds() / float64(n)
	}
}

// delay returns a gauge that repeats work for a lap. Its figure is the median of what work returns.
func (s *showroom) delay(work func() time.Duration) gauge {
	return func() float64 {
		var all []float64
		for began := time.Now(); all == nil || time.Since(began) < s.lap; {
			check(s.ctx.Err())
			all = append(all, work().Seconds())
		}
		return median(all)
	}
}

func timed(work func()) time.Duration {
	began := time.Now()
	work()
	return time.Since(began)
}

var errRefused = errors.New("a server has refused a request")
