package main

import (
	"context"
	"errors"
	"fmt"
	"math"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"
)

// hangLimit is the real time after which a command is ended, however little it has computed.
const hangLimit = 10 * time.Minute

// runner builds test binaries and runs mutants, one process at a time.
type runner struct {
	options
	dir      string            // for overlays and binaries
	shared   overlay           // has a switch for each mutant in switched
	switched map[string]bool   // by name
	binaries map[string]string // built with shared, by package
	passed   map[string]int    // the seeds that a test has passed without a mutant
	began    time.Time
	spent    time.Duration // processor time of all commands
	building time.Duration // the part of spent that builds took
}

func newRunner(o options, dir string, mutants []Mutant) *runner {
	r := &runner{
		options: o, dir: dir, began: time.Now(),
		binaries: map[string]string{}, passed: map[string]int{},
	}
	r.shared, r.switched = switchOverlay(mutants)
	return r
}

// report runs each mutant, and prints a line for it with the processor time of its tests.
func (r *runner) report(mutants []Mutant) error {
	caught, excused, failed := 0, 0, 0
	for _, m := range mutants {
		before := r.spent - r.building
		result, err := r.catch(&m)
		switch {
		case err == nil:
			caught++
		case r.ci && isExcused(&m, err):
			excused++
			result = "(no failure) " + err.Error()
		default:
			failed++
			result = err.Error()
		}
		first, rest, _ := strings.Cut(result, "\n")
		fmt.Printf("%s  %s  %s  %.1f s\n%s", m.Name, m.File, first,
			(r.spent - r.building - before).Seconds(), rest)
	}
	fmt.Printf("%d caught, %d undecided, %d failed; %.0f s of processor time, %.0f s of it to build\n",
		caught, excused, failed, r.spent.Seconds(), r.building.Seconds())
	if failed > 0 {
		return fmt.Errorf("%d failed the check", failed)
	}
	return nil
}

// catch runs the test of a mutant with it and without it, and returns what noticed the mutant.
func (r *runner) catch(m *Mutant) (string, error) {
	binary, err := r.binaryWith(m)
	if err != nil {
		return "", err
	}
	found, err := r.test(m, binary, m.Name, r.seeds)
	if err != nil {
		return "", err
	}
	return found.String(), r.control(m, found.seeds)
}

// control checks that a test notices nothing in so many seeds if no mutant is selected.
func (r *runner) control(m *Mutant, seeds int) error {
	key := fmt.Sprint(m.folder(), m.arguments(0))
	if r.passed[key] >= seeds {
		return nil
	}
	binary, err := r.sharedBinary(m.folder())
	if err != nil {
		return err
	}
	switch found, err := r.test(m, binary, "", seeds); {
	case err == nil:
		return fmt.Errorf("%w: %v\n%s", errControl, found, found.output)
	case !errors.Is(err, errSurvived):
		return fmt.Errorf("without the mutant: %w", err)
	}
	r.passed[key] = seeds
	return nil
}

// test runs the test of m, with the mutant that has the name selected.
func (r *runner) test(m *Mutant, binary, selected string, seeds int) (failure, error) {
	// Properties that are tested with the package rapid get a fixed seed, and write no file.
	env := []string{switchVariable + "=" + selected, "RAPID_SEED=1", "RAPID_NOFAILFILE=true"}
	out, hasFailed, err := r.execute(m.folder(), r.limit, env, binary, m.arguments(seeds)...)
	if err != nil {
		return failure{}, err
	}
	return m.judge(out, hasFailed, seeds)
}

// binaryWith returns a test binary that contains the mutant.
func (r *runner) binaryWith(m *Mutant) (string, error) {
	if r.switched[m.Name] {
		return r.sharedBinary(m.folder())
	}
	own, err := m.sources()
	if err != nil {
		return "", err
	}
	binary := filepath.Join(r.dir, "own.test")
	return binary, r.build(own, m.folder(), binary)
}

// sharedBinary returns the test binary of a package with the shared overlay, which it builds once.
func (r *runner) sharedBinary(folder string) (string, error) {
	if r.binaries[folder] == "" {
		binary := filepath.Join(r.dir, fmt.Sprintf("shared%d.test", len(r.binaries)))
		if err := r.build(r.shared, folder, binary); err != nil {
			return "", err
		}
		r.binaries[folder] = binary
	}
	return r.binaries[folder], nil
}

func (r *runner) build(o overlay, folder, binary string) error {
	list, err := o.write(r.dir)
	if err != nil {
		return err
	}
	before := r.spent
	out, hasFailed, err := r.execute(".", hangLimit, []string{"GOGC=400"},
		"go", "test", "-c", "-vet=off", "-ldflags=-w", "-overlay", list, "-o", binary, "./"+folder)
	r.building += r.spent - before
	if err == nil && hasFailed {
		return fmt.Errorf("%w\n%s", errCompile, lastLines(out))
	}
	return err
}

// execute runs a program in a folder for at most limit of processor time, and within the budget. It
// returns an error unless the program ended by itself.
func (r *runner) execute(folder string, limit time.Duration, env []string, program string,
	args ...string) (out string, hasFailed bool, err error) {
	left := r.left()
	if left <= 0 {
		return "", false, errBudget
	}
	ctx, cancel := context.WithTimeout(context.Background(), min(left, hangLimit))
	defer cancel()
	limit = min(limit, left)
	script := fmt.Sprintf(`ulimit -t %.0f && exec "$@"`, math.Ceil(limit.Seconds()))
	c := exec.CommandContext(ctx, "sh", append([]string{"-c", script, "sh", program}, args...)...)
	c.Dir, c.WaitDelay = folder, 10*time.Second
	c.Env = append(c.Environ(), env...)
	c.Cancel = func() error { return c.Process.Signal(os.Interrupt) } // go then removes its files
	output, err := c.CombinedOutput()
	state := c.ProcessState
	if state == nil && r.left() <= 0 { // the budget has ended before the start
		return "", false, errBudget
	}
	if state == nil {
		return "", false, err
	}
	used := state.UserTime() + state.SystemTime()
	r.spent += used
	// The limit may have ended a child of the program instead. The kernel enforces it by a coarser
	// clock than the one that it reports.
	isLate := ctx.Err() != nil || !state.Success() && used >= limit*3/4
	switch {
	case isLate && r.budget > 0 && (limit == left || r.left() <= 0):
		return "", false, errBudget
	case isLate:
		return "", false, errLate
	case !state.Exited():
		return "", false, fmt.Errorf("%w: %v", errKilled, state)
	}
	return string(output), !state.Success(), nil
}

// left returns the rest of the budget, which both processor time and real time use up.
func (r *runner) left() time.Duration {
	if r.budget == 0 {
		return math.MaxInt64
	}
	return r.budget - max(r.spent, time.Since(r.began))
}
