// Command rediscompare runs redis-benchmark against one redis-server that syncs every write, and
// against three nodes with the machine redis. It prints a table: `make measure WHAT=redis`.
//
// Its tests compare the replies of the two, and run client libraries and job queues. They need
// outside programs, so they have the build tag redis: `make test-redis`.
//
// # Schedules of blocked clients
//
// Run these in this directory.
//
//	go test -tags redis -v -run Schedules -schedules 1000        # more of them
//	go test -tags redis -v -run Schedules -schedules 1 -seed 34  # one that has failed
//	go test -tags redis -v -run Schedules -node PATH -reply 2s   # with another raft-node
//
// # Job queues under other conditions
//
// Run these in this directory. With default timeouts, Sidekiq may lose a job that it is scheduling
// or saving for a retry, and asynq needs up to 2 minutes to find such jobs.
//
//	go test -tags redis -v -run Queues -impatient        # default timeouts; names the lost jobs
//	go test -tags redis -v -run Queues -control pause    # Redis under CLIENT PAUSE: all jobs run
//	go test -tags redis -v -run Queues -control restart  # Redis is restarted: some jobs are lost
//
// # The tests of redis-py
//
// In the source tree of redis-py 4.3.4, against one node with --api.redis.listen 127.0.0.1:6379:
//
//	python3 -m pytest -m 'not onlycluster and not redismod' \
//		tests/test_{commands,pipeline,pubsub,scripting,lock,encoding,monitor,function}.py
//
// Of 547 tests, 470 pass and 5 skip themselves. The others need:
//
//   - 36: geospatial indexes (26), functions (7) or HyperLogLogs (3).
//   - 15: users that are managed by ACL or requirepass.
//   - 9: modules, replication by Redis's protocol, CLIENT PAUSE or BGSAVE.
//   - 7: OBJECT, MEMORY STATS or MALLOC-STATS, LOLWUT, or the filters and key lists of COMMAND.
//   - 2: CONFIG SET of timeout or maxmemory.
//   - 3: a value of over 4 MiB, the calls of a script in MONITOR, or XAUTOCLAIM as in Redis 6.
//
// # The test suite of Redis
//
// To run one unit against a node, in the source tree of Redis 7.0.15:
//
//	./runtest --host 127.0.0.1 --port 8101 --singledb --ignore-encoding --ignore-digest --durable \
//		--tags '-needs:debug -needs:repl -needs:save' --single unit/type/list \
//		--skiptest 'Linked LMOVEs' --skiptest 'Circular BRPOPLPUSH' \
//		--skiptest 'BRPOPLPUSH with multiple blocked clients'
//
// The skipped tests would leave clients blocked, and count as failures below. Two more tests of
// blocked clients depend on timing. The tests that pass, and what the others need:
//
//   - type/list: 215 of 219; an order between the commands of two connections.
//   - Strings, counters, expiry, hashes, sets and sorted sets: all but a few, which need such an
//     order, or long fields in insertion order.
//   - type/stream: 61 of 63; stream-node-max-entries.
//   - type/stream-cgroups: 42 or 43 of 48; error statistics, RDB files, or an order between the
//     commands of two connections. A test of the last kind may hang.
//   - pubsub: 27 to 29 of 30; eviction, or that PUBLISH counts an unanswered UNSUBSCRIBE.
//   - scripting, with EVAL and without the block that needs SCRIPT KILL: 92 of 102; maxmemory, ACL,
//     replicas, string.dump, or statistics in INFO.
package main

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"net"
	"os"
	"os/exec"
	"regexp"
	"strconv"
	"strings"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/lab/testcluster"
)

// timeLimit ends a run on a slow machine.
const timeLimit = 110 * time.Second

// loads are the columns of the table. A load has -requests times its factor requests.
var loads = []struct{ connections, pipeline, factor int }{
	{50, 1, 1}, {50, 16, 4}, {512, 1, 1}, {512, 16, 4},
}

func main() {
	requests := flag.Int("requests", 50_000, "of each measurement without pipelining")
	dir := flag.String("dir", "/var/tmp", "where the servers keep their data")
	flag.Parse()
	if err := run(*dir, *requests); err != nil {
		fmt.Fprintln(os.Stderr, "rediscompare:", err)
		os.Exit(1)
	}
}

func run(parent string, requests int) error {
	dir, err := os.MkdirTemp(parent, "rediscompare")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	s := servers{nodeGiB: testcluster.NodeGiB}
	defer s.stop()
	if err := s.start(dir); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(context.Background(), timeLimit)
	defer cancel()
	fmt.Println("Thousands of requests a second, Tidelock / Redis:")
	fmt.Println("\n| | 50 connections | 50, -P 16 | 512 | 512, -P 16 |\n|---|---|---|---|---|")
	for _, command := range []string{"SET", "GET", "INCR", "ZADD", "HSET"} {
		row := "| " + command + " |"
		for _, load := range loads {
			flags := fmt.Sprintf("--csv -r 100000 -t %s -c %d -P %d -n %d", command, load.connections,
				load.pipeline, requests*load.factor)
			leader, err := s.AwaitLeader(ctx)
			if err != nil {
				return err
			}
			ours, err := measure(ctx, leader.API, flags)
			theirs, other := measure(ctx, s.redisAddress, flags)
			if err := cmp.Or(ctx.Err(), err, other); err != nil {
				return fmt.Errorf("redis-benchmark %s, within %v in all: %w", flags, timeLimit, err)
			}
			row += fmt.Sprintf(" %.0f / %.0f |", ours/1000, theirs/1000)
		}
		fmt.Println(row)
	}
	return nil
}

// measure returns the requests a second. redis-benchmark fails if any gets an error.
func measure(ctx context.Context, address, flags string) (float64, error) {
	host, port, _ := net.SplitHostPort(address)
	args := append(strings.Fields(flags), "-h", host, "-p", port)
	out, err := exec.CommandContext(ctx, "redis-benchmark", args...).CombinedOutput()
	rate := regexp.MustCompile(`(?m)^"[A-Z]+","([0-9.]+)"`).FindSubmatch(out)
	if err != nil || rate == nil {
		return 0, errors.Join(err, fmt.Errorf("output: %s", out))
	}
	return strconv.ParseFloat(string(rate[1]), 64)
}
