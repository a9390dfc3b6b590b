package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"runtime"
	"slices"
	"strings"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/lab/testcluster"
	"github.com/tidelock-raft/tidelock/core"
)

// bench has the two systems of a table, and the text of their figures.
type bench struct {
	options
	project   project
	relay     *relay // nil: connections are direct
	nodeFlags []string

	cluster  *testcluster.Cluster
	postgres postgres

	versions, text string
}

// newBench installs the packages. Each command of drivers prints a version, or fails if its driver
// is missing.
func newBench(ctx context.Context, o options, drivers ...[]string) (_ *bench, err error) {
	b := &bench{options: o}
	if b.project, err = install(ctx, o); err != nil {
		return nil, err
	}
	var list []string
	for _, words := range append([][]string{
		{o.postgres + "/postgres", "--version"},
		{o.python, "-c", "import platform, psycopg2; print('Python', platform.python_version(), " +
			"'with psycopg2', psycopg2.__version__.split()[0])"},
	}, drivers...) {
		text, err := output(b.project.command(ctx, words...))
		if err != nil {
			return nil, err
		}
		list = append(list, text)
	}
	version, _, _ := strings.Cut(strings.TrimPrefix(list[0], "postgres (PostgreSQL) "), " ")
	list[0] = "PostgreSQL " + version
	b.versions = strings.Join(list, ", ")
	return b, nil
}

// withServers runs measurements on new servers of both systems, which have the same accounts.
func (b *bench) withServers(
	ctx context.Context, measurements ...func(context.Context) error,
) (err error) {
	o := b.options
	if o.dir, err = os.MkdirTemp(b.dir, "servers-"); err != nil {
		return err
	}
	for _, dir := range []string{b.dir, o.dir} { // PostgreSQL may run as another user
		if err := os.Chmod(dir, 0o711); err != nil {
			return err
		}
	}
	b.postgres = postgres{}
	defer b.postgres.stop()
	if err := b.postgres.start(ctx, o, b.route); err != nil {
		return err
	}
	if b.cluster, err = startNodes(ctx, o, b.project, tableMiB, b.route, b.nodeFlags...); err != nil {
		return err
	}
	defer func() { err = errors.Join(err, b.cluster.Close()) }()
	for _, step := range slices.Insert(measurements, 0, b.fill, b.checkDurability) {
		if err := step(ctx); err != nil {
			return err
		}
	}
	return b.checkDurability(ctx)
}

// route is the route to every server of both systems.
func (b *bench) route(address string) (string, error) {
	if b.relay == nil {
		return direct(address)
	}
	return b.relay.front(address)
}

// fill opens Tidelock's accounts.
func (b *bench) fill(ctx context.Context) error {
	for first := 1; first <= accounts; first += fillStep {
		args := fmt.Sprintf("[%d,%d]", first, fillStep)
		if _, err := ask(ctx, b.cluster.Members()[0], "commands/fill", args); err != nil {
			return err
		}
	}
	return nil
}

// checkDurability returns an error unless each system has three replicas, and waits for two.
func (b *bench) checkDurability(ctx context.Context) error {
	for _, entry := range os.Environ() {
		if name, _, _ := strings.Cut(entry, "="); strings.HasPrefix(name, "RAFT_") {
			return fmt.Errorf("unset %s: the nodes must have default flags", name)
		}
	}
	status, err := b.cluster.Agree(ctx)
	if err != nil {
		return err
	}
	voters := slices.DeleteFunc(status.Members, func(m core.MemberStatus) bool {
		return m.Role != "voter"
	})
	if len(voters) != nodes {
		return fmt.Errorf("the cluster has %d voters, want %d", len(voters), nodes)
	}
	return b.postgres.checkDurability(ctx)
}

// print prints text, and keeps it for publish.
func (b *bench) print(text string) {
	fmt.Print(text)
	b.text += text
}

// publish adds the conditions of the run, and writes the text into the page, if there is one.
func (b *bench) publish(s testcluster.Section) error {
	b.print(fmt.Sprintf("\nMeasured %s. %d CPUs, %s; %s. Medians of %d runs of %v, "+
		"after a warm-up of %v.\n", time.Now().UTC().Format(time.DateOnly), runtime.NumCPU(),
		runtime.Version(), b.versions, b.laps, b.lap, b.warmUp))
	if b.docs == "" {
		return nil
	}
	return s.Replace(b.docs, b.text)
}
