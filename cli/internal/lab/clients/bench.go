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
)

// target has the arguments of rate.py and rate.ts that lead to a cluster of Tidelock.
type target struct {
	url, machine string
	tokensPath   string // empty without access control
}

// bench has the two systems of a table, and the text of their figures.
type bench struct {
	options
	project   project
	relay     *relay // nil: connections are direct
	nodeFlags []string

	issuer   *issuer
	site     *site
	targets  map[string]target // by driver; the other drivers call postgres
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
	if b.issuer, err = startIssuer(); err != nil {
		return err
	}
	defer b.issuer.Close()
	if b.site, err = newSite(ctx, o); err != nil {
		return err
	}
	defer func() { err = errors.Join(err, b.site.stop()) }()
	b.postgres = postgres{}
	defer b.postgres.stop()
	if err := b.postgres.start(ctx, o, b.relay, b.site.path("certs")); err != nil {
		return err
	}
	for _, step := range slices.Insert(measurements, 0, b.startSite, b.checkDurability) {
		if err := step(ctx); err != nil {
			return err
		}
	}
	return b.checkDurability(ctx)
}

// startSite starts Tidelock's nodes, and opens the accounts.
func (b *bench) startSite(ctx context.Context) error {
	if err := b.site.start(ctx, b.relay, b.issuer.URL, b.nodeFlags); err != nil {
		return err
	}
	token, err := b.site.open(ctx, b.project.script())
	if err != nil {
		return err
	}
	b.targets = map[string]target{}
	for driver, tokens := range map[string][]string{oneToken: {token}, manyJWTs: b.issuer.tokens} {
		path := b.site.path(driver + ".tokens")
		if err := os.WriteFile(path, []byte(strings.Join(tokens, "\n")), 0o600); err != nil {
			return err
		}
		b.targets[driver] = target{fmt.Sprint("https://", siteName, ":", clientPort), machine, path}
	}
	for first := 1; first <= accounts && err == nil; first += fillStep {
		err = b.site.runAll(ctx, fmt.Sprintf("call fill %d %d --on-machine %s", first, fillStep, machine))
	}
	return err
}

// checkDurability returns an error unless each system has three replicas, and waits for two.
func (b *bench) checkDurability(ctx context.Context) error {
	for _, entry := range os.Environ() {
		if name, _, _ := strings.Cut(entry, "="); strings.HasPrefix(name, "RAFT_") {
			return fmt.Errorf("unset %s: the nodes must have default flags", name)
		}
	}
	return errors.Join(b.site.checkDurability(ctx), b.postgres.checkDurability(ctx))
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
