package main

import (
	"context"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"time"
)

// pipeline is a way for pgbench to send calls.
type pipeline struct {
	connections int
	depth       int  // calls that a connection sends before it waits for their answers
	commitsEach bool // otherwise those calls share a commit
}

// script returns what each connection repeats.
func (p pipeline) script(load string) string {
	var variables, calls strings.Builder
	for i := range p.depth {
		fmt.Fprintf(&variables, "\\set a%d random(1, %d)\n", i, accounts)
		call := fmt.Sprintf("select n from balances where id = :a%d;\n", i)
		if load == transfer {
			fmt.Fprintf(&variables, "\\set b%d random(1, %d)\n", i, accounts)
			call = fmt.Sprintf("select transfer(:a%d, :b%[1]d, 1);\n", i)
		}
		if p.commitsEach {
			call = "begin;\n" + call + "commit;\n"
		}
		calls.WriteString(call)
	}
	if p.depth == 1 {
		return variables.String() + calls.String()
	}
	return variables.String() + "\\startpipeline\n" + calls.String() + "\\endpipeline\n"
}

// pgbench is PostgreSQL's own generator of load, as a side of the table.
type pgbench struct {
	pipeline
	postgres *postgres
	path     string  // of the script
	pace     float64 // scripts a second of one connection, in the last run
}

func newPgbench(pg *postgres, p pipeline, load string) (*pgbench, error) {
	path := filepath.Join(pg.dir,
		fmt.Sprintf("%s-%dx%d-%t.sql", load, p.connections, p.depth, p.commitsEach))
	if err := os.WriteFile(path, []byte(p.script(load)), 0o644); err != nil {
		return nil, err
	}
	// The user of the servers reads the file, whatever the umask.
	return &pgbench{pipeline: p, postgres: pg, path: path}, os.Chmod(path, 0o644)
}

// lap gives pgbench a number of scripts, because its own timer has whole seconds and includes the
// time to connect. A run that takes less than half of the lap only corrects that number.
func (b *pgbench) lap(ctx context.Context, d time.Duration) (float64, error) {
	for {
		scripts := max(1, int(math.Ceil(b.pace*d.Seconds())))
		text, err := output(b.postgres.command(ctx, "pgbench", "-n", "-M", "prepared", "-f", b.path,
			"-c", strconv.Itoa(b.connections), "-t", strconv.Itoa(scripts), b.postgres.url))
		if err != nil {
			return 0, err
		}
		rate, err := scriptsASecond(text)
		if err != nil {
			return 0, err
		}
		b.pace = rate / float64(b.connections)
		if float64(scripts)/b.pace >= d.Seconds()/2 {
			return rate * float64(b.depth), nil
		}
	}
}

func (*pgbench) stop() {}

// scriptsASecond finds the rate in a report of pgbench.
func scriptsASecond(report string) (float64, error) {
	found := regexp.MustCompile(`(?m)^tps = ([0-9.]+) `).FindStringSubmatch(report)
	if found == nil {
		return 0, fmt.Errorf("pgbench reports no rate:\n%s", report)
	}
	return strconv.ParseFloat(found[1], 64)
}
