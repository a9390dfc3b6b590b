package main

import (
	"errors"
	"flag"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/lab/compare/system"
)

// sharded are the systems that run many groups on a node. The others are compared with the first.
var sharded = []system.System{system.Tidelock, system.Dragonboat, system.DragonboatPebble}

// shardKeys is the number of keys of all groups together.
const shardKeys = 100_000

// shardsRun measures writes to many groups, on three replicas in this process.
type shardsRun struct {
	shards, clients, laps int
	hold                  time.Duration
	host, dir             string
}

// compareShards measures each system in turn, and prints a table of the medians.
func compareShards(flags *flag.FlagSet, words []string, out io.Writer) error {
	var r shardsRun
	counts := flags.String("shards", "16,256", "numbers of groups, separated by commas")
	flags.IntVar(&r.clients, "clients", 256, "number of clients, each with one write at a time")
	flags.IntVar(&r.laps, "laps", 1, "number of measurements of each system, in turn")
	flags.DurationVar(&r.hold, "for", 2*time.Second, "time of each measurement")
	flags.StringVar(&r.host, "host", "127.0.0.1", "address of the replicas")
	flags.StringVar(&r.dir, "dir", "", "directory for temporary data; default: that of the system")
	if err := flags.Parse(words); err != nil {
		return err
	}
	fmt.Fprintln(out, "| groups | system | writes/s | CPU µs a write | ÷ tidelock's |")
	fmt.Fprintln(out, "| --- | --- | --- | --- | --- |")
	for word := range strings.SplitSeq(*counts, ",") {
		if r.shards, _ = strconv.Atoi(word); min(r.shards, r.clients, r.laps) < 1 {
			return fmt.Errorf("-shards %s, -clients and -laps must be positive numbers", word)
		}
		rates, cpus := make([][]float64, len(sharded)), make([][]float64, len(sharded))
		for n := range r.laps {
			for k := range sharded {
				i := (k + n) % len(sharded) // each round starts with another system
				s := sharded[i]
				rate, cpu, err := r.lap(s)
				if err != nil {
					return fmt.Errorf("%s with %d groups: %w", s.Name, r.shards, err)
				}
				rates[i], cpus[i] = append(rates[i], rate), append(cpus[i], cpu)
			}
		}
		for i, s := range sharded {
			fmt.Fprintf(out, "| %d | %s | %.0f | %.1f | %.2f |\n", r.shards, s.Name, medianOf(rates[i]),
				medianOf(cpus[i]), medianOf(cpus[i])/medianOf(cpus[0]))
		}
	}
	return nil
}

// lap returns the writes per second of a new cluster, and the µs of processor time of each.
func (r *shardsRun) lap(s system.System) (rate, cpu float64, err error) {
	peers, err := freeAddressesOn(r.host, 3)
	if err != nil {
		return 0, 0, err
	}
	dir, err := os.MkdirTemp(r.dir, "shards")
	if err != nil {
		return 0, 0, err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(dir)) }()
	var nodes []system.Sharded
	for i := range peers {
		n, err := s.Open(system.Config{
			ID: i + 1, Peers: peers, Dir: filepath.Join(dir, fmt.Sprint(i)), Beside: 2, Shards: r.shards,
		})
		if err != nil {
			return 0, 0, err
		}
		defer n.Close()
		nodes = append(nodes, n.(system.Sharded))
	}
	leaders := make([]atomic.Int32, r.shards)
	for shard := range leaders {
		if err := await(func() bool { return findLeader(nodes, shard, &leaders[shard]) }); err != nil {
			return 0, 0, err
		}
	}
	r.write(nodes, leaders, r.hold/2)
	began, before := time.Now(), readCounters()[0]
	writes := r.write(nodes, leaders, r.hold)
	if writes == 0 {
		return 0, 0, errors.New("no write has succeeded")
	}
	return writes / time.Since(began).Seconds(), (readCounters()[0] - before) / writes, nil
}

// findLeader stores the position of a shard's leader, and reports whether there is one.
func findLeader(nodes []system.Sharded, shard int, leader *atomic.Int32) bool {
	at := slices.IndexFunc(nodes, func(n system.Sharded) bool { return n.LeadsShard(shard) })
	leader.Store(int32(max(at, 0)))
	return at >= 0
}

// write makes the clients write random keys at the leaders of their groups, for a time and until
// one has succeeded. It returns the number of acknowledged writes.
func (r *shardsRun) write(nodes []system.Sharded, leaders []atomic.Int32, d time.Duration) float64 {
	var writes atomic.Int64
	var clients sync.WaitGroup
	value, began := make([]byte, 128), time.Now()
	for range r.clients {
		clients.Go(func() { // ends after d, or patience
			for t := time.Duration(0); t < d || writes.Load() == 0 && t < patience; t = time.Since(began) {
				key := rand.IntN(shardKeys)
				shard := key % r.shards
				leader := nodes[leaders[shard].Load()]
				if leader.PutShard(shard, fmt.Sprintf("key%08d", key), value).Wait() == nil {
					writes.Add(1)
				} else if !findLeader(nodes, shard, &leaders[shard]) {
					time.Sleep(10 * time.Millisecond)
				}
			}
		})
	}
	clients.Wait()
	return float64(writes.Load())
}
