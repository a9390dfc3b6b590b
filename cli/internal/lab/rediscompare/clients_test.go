//go:build redis

package main

import (
	"bufio"
	"cmp"
	"context"
	"fmt"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"
)

// python is the interpreter for which Debian installs redis-py.
const python = "/usr/bin/python3"

func TestBesideRedis(t *testing.T) {
	var s servers
	defer s.stop()
	if err := s.start(t.TempDir()); err != nil {
		t.Fatal(err)
	}
	t.Run("replies are equal", s.testReplies)
	t.Run("replies are equal in all forms of data", s.testForms)
	t.Run("notifications are equal", s.testNotifications)
	t.Run("transactions fail alike", s.testWatch)
	t.Run("streams are equal", s.testStreams)
	t.Run("scans are equal", s.testScans)
	t.Run("libraries are equal", s.testLibraries)
	t.Run("connections are served alike", s.testConnections)
	t.Run("keys are copied", s.testCopy)
	t.Run("clients outlive the leader", s.testClients)
}

func dial(t *testing.T, address string, protocol int) *redis.Client {
	c := redis.NewClient(&redis.Options{Addr: address, Protocol: protocol, ReadTimeout: time.Minute})
	t.Cleanup(func() { _ = c.Close() })
	return c
}

func (s *servers) testCopy(t *testing.T) {
	ours, theirs := dial(t, s.Members()[0].API, 3), dial(t, s.redisAddress, 3)
	err := theirs.Eval(t.Context(), `redis.call('flushall') for i = 1, 1200 do
		redis.call('rpush', 'L', i) redis.call('hset', 'H', i, -i) redis.call('sadd', 'S', i)
		redis.call('zadd', 'Z', i / 7, i) end
		for i = 1, 4 do redis.call('xadd', 'X', i, 'f', i, 'f', '') end redis.call('xdel', 'X', 4)
		redis.call('xgroup', 'create', 'X', 'g', 0) redis.call('xadd', 'E', 'maxlen', 0, 5, 'f', 1)
		redis.call('xreadgroup', 'group', 'g', 'ann', 'count', 2, 'streams', 'X', '>')
		redis.call('set', 'too long', ('v'):rep(5 * 2 ^ 20))
		redis.call('select', 3) redis.call('rpush', 'other', 'job') redis.call('select', 0)
		return redis.call('setex', 'T', 9000, '\0\255')`, nil).Err()
	out, failed := exec.Command(python, "../../../../examples/redis/copy_keys.py",
		"redis://"+s.redisAddress, "redis://"+s.Members()[0].API).CombinedOutput()
	if err != nil || failed == nil ||
		!strings.HasSuffix(string(out), "\n8 keys copied, 1 failed\n") {
		t.Fatalf("got %v, %v, %s", err, failed, out)
	}
	compare(t, ours, theirs, []string{
		"get T", "persist T", "persist L", "lrange L 0 -1", "hgetall H", "smembers S",
		"zrange Z 0 -1 withscores", "xinfo stream X full", "xinfo stream E",
	})
	const inThird = "redis.call('select', 3) return redis.call('lpop', 'other')"
	for _, c := range []*redis.Client{ours, theirs} {
		if got, err := c.Eval(t.Context(), inThird, nil).Text(); got != "job" {
			t.Errorf("database 3: got %q, %v", got, err)
		}
	}
}

// A round does some work, and returns a counter that it has incremented.
type round func() (int64, error)

// testClients kills the leader while three clients work at the other nodes. None may get an error,
// and each counter must go up in steps of one.
func (s *servers) testClients(t *testing.T) {
	leader, err := s.AwaitLeader(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	a, b := s.Members()[leader.ID%3].API, s.Members()[(leader.ID+1)%3].API
	var warm, working sync.WaitGroup
	var isKilled atomic.Bool
	for name, next := range map[string]round{
		"redis-cli": piped(t, "redis-cli", "-u", "redis://"+a),
		"redis-py":  piped(t, python, "testdata/client.py", "redis://"+b),
		"go-redis":  goRedis(t.Context(), dial(t, a, 3)),
	} {
		warm.Add(1)
		isWarm := sync.OnceFunc(warm.Done)
		working.Go(func() {
			defer isWarm()
			const rounds = 20 // at least, before and after the kill
			var want, after int64
			for after < rounds {
				want++
				if isKilled.Load() {
					after++
				}
				if got, err := next(); err != nil || got != want {
					t.Errorf("%s: got %d, %v, want %d", name, got, err, want)
					return
				}
				if want == rounds {
					isWarm()
				}
			}
			t.Logf("%s: %d rounds, no error, none lost or repeated", name, want)
		})
	}
	warm.Wait()
	if err := leader.Stop(syscall.SIGKILL); err != nil {
		t.Error(err)
	}
	isKilled.Store(true)
	working.Wait()
}

// piped starts a program that answers each line with its counter.
func piped(t *testing.T, name string, args ...string) round {
	command := exec.CommandContext(t.Context(), name, args...)
	command.Stderr = os.Stderr
	in, _ := command.StdinPipe()
	out, _ := command.StdoutPipe()
	if err := command.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = command.Wait() })
	lines := bufio.NewScanner(out)
	return func() (int64, error) {
		fmt.Fprintln(in, "incr cli")
		lines.Scan()
		return strconv.ParseInt(lines.Text(), 10, 64)
	}
}

func goRedis(ctx context.Context, c *redis.Client) round {
	increment := redis.NewScript(`return redis.call("INCRBY", KEYS[1], ARGV[1])`)
	return func() (int64, error) {
		n, err := increment.Run(ctx, c, []string{"go"}, 1).Int64()
		var count *redis.IntCmd
		err = cmp.Or(err, c.Watch(ctx, func(tx *redis.Tx) error {
			p := tx.TxPipeline()
			p.Set(ctx, "go:last", n, time.Hour)
			p.ZAdd(ctx, "go:all", redis.Z{Score: float64(n), Member: n})
			count = p.ZCard(ctx, "go:all")
			_, err := p.Exec(ctx)
			return err
		}, "go"))
		if err == nil && count.Val() != n {
			err = fmt.Errorf("%d members", count.Val())
		}
		return n, err
	}
}
