package restore

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/tidelock-raft/tidelock/cli/internal/connect"
	"github.com/tidelock-raft/tidelock/cli/internal/program/progress"
	"github.com/tidelock-raft/tidelock/cli/internal/recovery/backupurl"
	"github.com/tidelock-raft/tidelock/cli/internal/recovery/machineplugin"
	"github.com/tidelock-raft/tidelock/cli/internal/recovery/moment"
	"github.com/tidelock-raft/tidelock/cli/internal/recovery/moment/source"
	"github.com/tidelock-raft/tidelock/cli/internal/recovery/resolve"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/garbage"
	"github.com/tidelock-raft/tidelock/core/sleep"
	"github.com/tidelock-raft/tidelock/persist/backup"
)

// roundPause is the time between two rounds, and maxRounds bounds their number.
const roundPause, maxRounds = 2 * time.Second, 40

// backupTest is restore --plan. It loads the state of one machine after another, and keeps none.
//
// A running cluster changes the location meanwhile: it prunes files, and lists a new machine before
// that has a backup. So at a URL, a failure counts only once a further round has repeated it.
type backupTest struct {
	path    string
	request source.Request
	replay  moment.Options // for the default machine
	report  planReport

	isDone   map[string]bool   // by machine: its line is printed
	failures map[string]string // by machine: the error of the last round; "" is the source itself
}

// plan runs the command with --plan. Of the configuration, it uses only the state machine's plugin.
func plan(c *cli.Context, local connect.Options, plugin machineplugin.Choice) error {
	ctx := backupurl.WithWarnings(c.Context, local.Err)
	t := backupTest{
		path: c.Args().First(), report: planReport{Options: local, maxAge: c.Duration("max-age")},
		replay: moment.Options{Machine: plugin},
		isDone: map[string]bool{}, failures: map[string]string{},
	}
	var err error
	if t.request, err = source.Parse(c, local.Env, t.path, nil); err == nil {
		err = checkMounted(t.location())
	}
	if err == nil {
		err = t.run(ctx)
	}
	return t.report.finish(cmp.Or(ctx.Err(), err))
}

// location returns the file, directory or URL that is tested, or nothing for a running cluster.
func (t *backupTest) location() string { return cmp.Or(t.request.Path(), t.path) }

// run tests all machines. It returns an error that belongs to none of them, or that ends the test.
func (t *backupTest) run(ctx context.Context) error {
	for round := 1; ; round++ {
		isLast := round == maxRounds || !isURL(t.location())
		isUnsure, err := t.round(ctx, round == 1, isLast)
		if err != nil || !isUnsure {
			return err
		}
		if err := sleep.For(ctx, roundPause); err != nil {
			return err
		}
	}
}

// round lists the machines, and tests those that have no line yet. isUnsure asks for another round.
func (t *backupTest) round(ctx context.Context, isFirst, isLast bool) (isUnsure bool, _ error) {
	s := t.report.Streams
	if !isFirst {
		s.Err = io.Discard // the first round has printed the notes
	}
	counts := func(name string, err error) bool {
		isRepeated := t.failures[name] == err.Error()
		t.failures[name] = err.Error()
		return isRepeated || isLast || endsTest(ctx, err)
	}
	c, err := resolve.Open(ctx, s, t.path, t.request, resolve.Options{Replay: t.replay})
	if err != nil && counts("", err) {
		return false, err
	} else if err != nil {
		return true, nil
	}
	defer c.Close()
	for i, m := range slices.Concat([]resolve.Machine{c.Default}, c.Machines) {
		if t.isDone[m.Name] {
			continue
		}
		var plugin machineplugin.Choice // named machines are scripts
		if i == 0 {
			plugin = t.replay.Machine
			plugin.Name = cmp.Or(plugin.Name, c.Plugin)
		}
		line, err := load(ctx, m, plugin, progress.New(s.Err))
		isNew := m.Group != nil &&
			time.Since(time.Unix(0, m.Group.Changed)).Abs() < resolve.FirstBackupTime
		switch {
		case err != nil && endsTest(ctx, err):
			return false, fmt.Errorf("machine %s: %w", m.Name, err)
		case err != nil && isNew && !isLast && !errors.Is(err, core.ErrCorrupt):
			t.report.noteWait(m.Name)
			isUnsure = true
		case err != nil && !counts(m.Name, err):
			isUnsure = true
		default:
			t.isDone[m.Name] = true
			t.report.add(line, err)
		}
	}
	if c.Doubt != nil && !isUnsure && counts("", c.Doubt) {
		return false, fmt.Errorf("machines may be missing: %w", c.Doubt)
	}
	return isUnsure || c.Doubt != nil, nil
}

// endsTest reports whether every further machine would fail with an error too, after a long wait.
func endsTest(ctx context.Context, err error) bool {
	return ctx.Err() != nil || backupurl.StoreFailure(err) != nil
}

// load gives the state of a machine to a new instance of its plugin, and frees that again.
func load(
	ctx context.Context, m resolve.Machine, plugin machineplugin.Choice, meter *progress.Meter,
) (line planLine, _ error) {
	line.Machine = m.Name
	b, err := m.Open(ctx)
	if err != nil {
		return line, err
	}
	defer b.Close() // it is only read
	defer garbage.Tend(1)()
	defer meter.Clear()
	meter.Step("loading "+m.Name, b.Bytes, progress.Bytes)
	body, err := backup.NewReader(io.TeeReader(b, meter), "the backup of "+m.Name)
	if err != nil {
		return line, err
	}
	p, err := moment.Load(plugin, b.Meta, body)
	if err != nil {
		_, damage := io.Copy(io.Discard, body) // the checksums follow the state
		return line, cmp.Or(damage, unloadable(err))
	}
	defer p.Free() // nothing of it lasts
	if b.Replayed != nil && errors.Is(b.Replayed.Bypassed, core.ErrCorrupt) {
		return line, fmt.Errorf("%w; a restore still works, from older files", b.Replayed.Bypassed)
	}
	return lineOf(m.Name, b.Meta, p.Digest()), nil
}
