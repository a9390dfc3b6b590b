package main

import (
	"errors"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/lab/compare/system"
	"github.com/tidelock-raft/tidelock/cli/internal/lab/testcluster"
)

// apiClients is the number of clients in each row of `compare apis`.
const apiClients = 256

// jsonRow is the row whose absolute rate `compare table` gives.
const jsonRow = "tidelock, JSON"

const apisPart testcluster.Section = "apis"

// apis measures the APIs for clients beside those of etcd, and the cost of TLS and access control.
type apis struct {
	Program, Dir, Docs string
	Runs, Seconds      int

	rows []*apiRow
}

// apiRow is a load on some servers, and its figures in each lap.
type apiRow struct {
	name        string
	base        string // the row that the rate is relative to
	pids        []int
	load        func() (requests int, err error)
	rates, cpus []float64
}

func apisFlags(f *flag.FlagSet) *apis {
	a := new(apis)
	f.StringVar(&a.Program, "program", "tidelock", "absolute path of the program, or its name")
	f.StringVar(&a.Dir, "dir", "", "where data go and are removed; a temporary directory")
	f.StringVar(&a.Docs, "docs", "", "file whose part between markers is written; none")
	f.IntVar(&a.Runs, "runs", 3, "laps of each row")
	f.IntVar(&a.Seconds, "seconds", 3, "of each lap")
	return a
}

func (a *apis) run() (err error) {
	if a.Dir, err = os.MkdirTemp(a.Dir, "compare"); err != nil {
		return err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(a.Dir)) }()
	etcd, err := start(system.Etcd, a.Dir, true, setup{})
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, etcd.Close()) }()
	for _, p := range etcd.replicas {
		if leads, _ := p.ask(askLeads); leads {
			a.addPuts("etcd", etcdPut, p.address, etcd.processes())
		}
	}
	for i, name := range []string{"plain", "TLS", "TLS and access control"} {
		d, err := deploy(a.Program, filepath.Join(a.Dir, name), i > 0, i > 1)
		defer d.Close()
		if err != nil {
			return err
		}
		if i == 0 {
			a.addPuts("tidelock", tidelockPut, d.leader, d.pids())
			a.addPuts("tidelock gateway", tidelockPut, d.gateway, d.pids())
			a.addBench("tidelock, native", jsonRow, d, fmt.Sprint("--keys 1 --connections ", apiClients))
		}
		a.addBench("writes, "+name, "writes, plain", d, "")
		a.addBench("reads, "+name, "reads, plain", d, "--reads 100")
	}
	if err := a.measure(); err != nil {
		return err
	}
	return a.write()
}

// measure runs rounds of all rows, every other one backwards. The first only warms the servers.
func (a *apis) measure() error {
	rows := slices.Clone(a.rows)
	for n := range 1 + max(a.Runs, 1) {
		for _, row := range rows {
			if err := row.measure(a.Seconds); err != nil {
				return fmt.Errorf("%s: %w", row.name, err)
			}
			if n == 0 {
				row.rates, row.cpus = nil, nil
			}
		}
		slices.Reverse(rows)
	}
	return nil
}

func (a *apis) addPuts(name string, put putAPI, address string, pids []int) {
	for _, protocol := range []string{"JSON", "gRPC"} {
		load := func() (int, error) {
			return put.load(a.Dir, address, protocol == "gRPC", time.Duration(a.Seconds)*time.Second)
		}
		row := &apiRow{name: name + ", " + protocol, base: jsonRow, pids: pids, load: load}
		a.rows = append(a.rows, row)
	}
}

func (a *apis) addBench(name, base string, d *deployment, flags string) {
	load := func() (int, error) { return d.bench(a.Seconds, flags) }
	a.rows = append(a.rows, &apiRow{name: name, base: base, pids: d.pids(), load: load})
}

// measure runs one lap.
func (r *apiRow) measure(seconds int) error {
	spent := func() time.Duration { return testcluster.ProcessorTime(r.pids...) }
	before := spent()
	n, err := r.load()
	r.rates = append(r.rates, float64(n)/float64(seconds))
	r.cpus = append(r.cpus, float64((spent()-before).Microseconds())/float64(n))
	return err
}

func (a *apis) write() error {
	text := fmt.Sprintf("\nMeasured %s. %s. Medians of %d runs of %d s, after one as a warm-up.\n\n"+
		"| %d clients | relative rate | relative to | server µs per request |\n"+
		"|---|---|---|---|\n", time.Now().UTC().Format(time.DateOnly), machine(a.Dir), a.Runs,
		a.Seconds, apiClients)
	for _, r := range a.rows {
		slices.Sort(r.rates)
		slices.Sort(r.cpus)
	}
	for _, r := range a.rows {
		base := a.rows[slices.IndexFunc(a.rows, func(b *apiRow) bool { return b.name == r.base })]
		spread := 50 * (r.rates[len(r.rates)-1] - r.rates[0]) / median(r.rates)
		text += fmt.Sprintf("| %s | %.2f ±%.0f%% | %s | %.1f |\n", r.name,
			median(r.rates)/median(base.rates), spread, r.base, median(r.cpus))
	}
	if _, err := fmt.Print(text); err != nil || a.Docs == "" {
		return err
	}
	return apisPart.Replace(a.Docs, text)
}
