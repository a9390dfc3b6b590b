package main

import (
	"cmp"
	"errors"
	"flag"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/google/pprof/profile"
)

// topFunctions is the number of functions that are listed for a process.
const topFunctions = 20

// budget measures what a request costs in each process: it runs one lap under the profiler, and
// assigns the samples to stages and functions.
type budget struct {
	*lap
	Profile string

	own   profiler
	dir   string   // has the usage of each process, under its name
	names []string // of the processes: this one, then the replicas
	err   error
	count float64 // of requests
}

func budgetFlags(f *flag.FlagSet) *budget {
	b := &budget{lap: lapFlags(f)}
	b.Only, b.Layout, b.Procs, b.Duration = "1024 clients", apart, "1", 10*time.Second
	f.StringVar(&b.Profile, "profile", "", "file for the profile of this process; those of "+
		"replicas get a suffix; none")
	f.VisitAll(func(one *flag.Flag) { one.DefValue = one.Value.String() })
	f.Lookup("only").Usage = "the workload"
	return b
}

// stage is a stage of a request. A sample belongs to it if the name of a function on the stack
// contains one of signs.
type stage struct {
	name  string
	signs []string
}

// stages are all stages. A sample belongs to the first one that matches.
var stages = []stage{
	{"log: syncs", []string{".Fdatasync", "/persist/internal/aio."}},
	{"log: frames, checksums, writes", []string{"/persist/wal.", "/barewal."}},
	{"garbage collection", []string{"runtime.gcBgMarkWorker", "runtime.gcAssist", "runtime.bgsweep"}},
	{"snapshots", []string{"/core/node.(*Handler).save", "/persist/snapfile."}},
	{"sockets", []string{"net.(*netFD)", "/internal/socket."}},
	{"replies", []string{"/core/node.(*machine).reply"}},
	{"state machine", []string{"/core/node.(*machine)", "/system.(*KV)"}},
	{"raft and its loop", []string{"/core/node.", "go.etcd.io/raft", "/system.(*etcdNode)"}},
	{"protocols", []string{"/transport/", "/compare/front.", "protobuf"}},
	{"load", []string{"/compare/load."}},
	{"scheduler", []string{"runtime.mcall", "runtime.schedule", "runtime.sysmon", "runtime.mstart"}},
	{"other", []string{""}},
}

func (b *budget) run() (err error) {
	if b.dir, err = os.MkdirTemp("", "budget"); err != nil {
		return err
	}
	defer os.RemoveAll(b.dir)
	b.watch = b.toggle
	results, err := b.lap.run()
	if err := errors.Join(err, b.err); err != nil {
		return err
	}
	if len(results) != 1 {
		return fmt.Errorf("%q names %d workloads, want 1", b.Only, len(results))
	}
	b.count = float64(max(results[0].Count, 1))
	fmt.Printf("\n%s, %s: %s requests a second.\n", b.System, b.Only, thousands(results[0].Rate))
	var all []cost
	for i := range b.names {
		c, err := b.costOf(i)
		if err != nil {
			return fmt.Errorf("read the profile of %s: %w", b.names[i], err)
		}
		all = append(all, c)
	}
	slices.SortFunc(all, func(a, b cost) int { return cmp.Compare(b.process, a.process) })
	printCosts(all)
	return nil
}

// toggle begins or ends the measurement in all processes at the same time.
func (b *budget) toggle(c *cluster) {
	b.names = slices.Repeat([]string{"load"}, 1+len(c.replicas))
	errs := make([]error, len(b.names))
	var all sync.WaitGroup
	for i, p := range c.replicas {
		all.Go(func() { // ends with the answers
			name := fmt.Sprint("follower-", i+1)
			if leads, _ := p.ask(askLeads); leads { // the next question reports an error
				name = "leader"
			}
			b.names[i+1] = name
			_, errs[i+1] = p.ask(askProfile, filepath.Join(b.dir, name))
		})
	}
	errs[0] = b.own.toggle(filepath.Join(b.dir, b.names[0]))
	all.Wait()
	b.err = errors.Join(append(errs, b.err)...)
}

// cost is what one request costs in a process.
type cost struct {
	process   string
	rows      []float64          // the counters, then µs of each stage
	functions map[string]float64 // µs, without those of the functions that they call
}

func (b *budget) costOf(process int) (cost, error) {
	c := cost{process: b.names[process], functions: map[string]float64{}}
	u, err := readUsage(filepath.Join(b.dir, c.process))
	if path := b.Profile; err == nil && path != "" {
		if process > 0 {
			path += "." + c.process
		}
		err = os.WriteFile(path, u.Profile, 0o644)
	}
	if err != nil {
		return c, err
	}
	p, err := profile.ParseData(u.Profile)
	if err != nil {
		return c, err
	}
	c.rows = make([]float64, len(u.Counters)+len(stages))
	for i, n := range u.Counters {
		c.rows[i] = n / b.count
	}
	for _, s := range p.Sample {
		names, micros := stack(s), float64(s.Value[len(s.Value)-1])/1e3/b.count
		c.rows[len(u.Counters)+stageOf(names)] += micros
		c.functions[short(names[0])] += micros
	}
	return c, nil
}

func printCosts(all []cost) {
	fmt.Print("\n| a request |")
	for _, c := range all {
		fmt.Printf(" %s |", c.process)
	}
	fmt.Printf(" all |\n|%s\n", strings.Repeat("---|", len(all)+2))
	labels := slices.Clone(counterNames[:])
	for _, s := range stages {
		labels = append(labels, "µs of "+s.name)
	}
	for i, label := range labels {
		fmt.Printf("| %s |", label)
		sum := 0.0
		for _, c := range all {
			fmt.Printf(" %.3f |", c.rows[i])
			sum += c.rows[i]
		}
		fmt.Printf(" %.3f |\n", sum)
	}
	for _, c := range all {
		names := slices.SortedFunc(maps.Keys(c.functions), func(a, b string) int {
			return cmp.Or(cmp.Compare(c.functions[b], c.functions[a]), cmp.Compare(a, b))
		})
		fmt.Printf("\n| %s: function | µs a request |\n|---|---|\n", c.process)
		for _, name := range names[:min(topFunctions, len(names))] {
			fmt.Printf("| `%s` | %.2f |\n", name, c.functions[name])
		}
	}
}

// stack returns the names of the functions of a sample, the innermost first.
func stack(s *profile.Sample) (names []string) {
	for _, l := range s.Location {
		for _, line := range l.Line {
			names = append(names, line.Function.Name)
		}
	}
	return append(names, "unknown")
}

func stageOf(names []string) int {
	return slices.IndexFunc(stages, func(s stage) bool {
		return slices.ContainsFunc(s.signs, func(sign string) bool {
			return slices.ContainsFunc(names, func(name string) bool {
				return strings.Contains(name, sign)
			})
		})
	})
}

// short returns the name of a function without the path of its package.
func short(name string) string { return name[strings.LastIndex(name, "/")+1:] }
