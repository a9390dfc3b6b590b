package main

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"syscall"
	"text/tabwriter"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/lab/testcluster"
)

// report has the results of a run.
type report struct {
	options
	cluster  *cluster
	load     *load
	steps    []step
	rows     []row
	verdicts testcluster.Verdicts
}

// row has the times of a step.
type row struct {
	step
	begin, done, end time.Duration // end includes the quiet period afterwards
}

// perform performs the steps, and stops at the first that fails.
func (r *report) perform(ctx context.Context) {
	for _, s := range r.steps {
		r.load.setSlow(ctx, s.kind == calls)
		begin := r.load.now()
		err := s.do(ctx, r.cluster)
		done := r.load.now()
		if err == nil && !testcluster.Sleep(ctx, r.hold) {
			err = ctx.Err()
		}
		r.rows = append(r.rows, row{s, begin, done, r.load.now()})
		if err != nil {
			r.verdicts.Fail("steps", fmt.Errorf("%s: %w", s.name, err))
			return
		}
	}
	r.verdicts.Pass("steps", "all %d had their effect", len(r.steps))
}

// judge compares the nodes with each other and with the answers to the clients.
func (r *report) judge(ctx context.Context) {
	c := r.cluster
	s, err := c.Agree(ctx)
	r.verdicts.Judge("agreement", err, "%d nodes, index %d, digest %016x", len(c.Members()),
		s.AppliedIndex, s.Digest)
	for _, n := range c.Members() {
		ledger, err := c.read(ctx, n)
		acked := 0
		if err == nil {
			acked, err = ledger.audit(r.load.writers)
		}
		r.verdicts.Judge(fmt.Sprintf("node %d", n.ID), err,
			"has all %d acknowledged writes, each once", acked)
	}
	reads, err := linearizable(r.load.writers)
	r.verdicts.Judge("order", err, "%d reads and all writes are linearizable", reads)
	r.verdicts.Judge("end", c.Stop(syscall.SIGTERM), "all nodes stopped cleanly")
}

// print prints the table and the verdicts, and reports whether all checks passed.
func (r *report) print() (passed bool) {
	table := tabwriter.NewWriter(r.out, 0, 0, 2, ' ', tabwriter.AlignRight)
	fmt.Fprintln(table, "STEP\tTOOK\tWRITES\tPER SECOND\tPAUSE\tP99\tWORST\tFAILED\t")
	failed, paused := map[string]int{}, error(nil)
	for _, one := range r.rows {
		f, count := r.load.figures(one.begin, one.end), 0
		for text, n := range f.failed {
			failed[text] += n
			count += n
		}
		fmt.Fprintf(table, "%s\t%.2f s\t%d\t%.0f\t%s\t%s\t%s\t%d\t\n", one.name,
			(one.done - one.begin).Seconds(), f.acked,
			float64(f.acked)/(one.end-one.begin).Seconds(), ms(f.pause), ms(f.p99), ms(f.worst), count)
		if f.pause > r.pause && one.kind != kills {
			paused = errors.Join(paused, fmt.Errorf("%s: none was acknowledged for %s", one.name,
				ms(f.pause)))
		}
	}
	_ = table.Flush() // an error recurs below
	fmt.Fprintln(r.out)
	for _, text := range slices.Sorted(maps.Keys(failed)) {
		fmt.Fprintf(r.out, "failed %d times: %s\n", failed[text], text)
	}
	var none error
	if len(failed) > 0 {
		none = errors.New("some failed, see above")
	}
	r.verdicts.Judge("writes", none, "none failed")
	if r.pause > 0 {
		r.verdicts.Judge("pauses", paused, "none over %v, except where the leader was killed", r.pause)
	}
	return r.verdicts.Print(r.out)
}

func ms(d time.Duration) string {
	return fmt.Sprintf("%.1f ms", float64(d.Microseconds())/1000)
}
