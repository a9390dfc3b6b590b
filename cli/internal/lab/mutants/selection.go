package main

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"time"
)

const (
	// week is the time between two runs of the mutants in CI; see turns in .ci/run.
	week = 7 * 24 * time.Hour
	// maxChanged is the maximum number of mutants of changed files in one run of CI.
	maxChanged = 20
	// inTurn is the number of other mutants.
	inTurn = 10
)

// selectForCI returns the mutants of a run of CI, and prints those that it leaves out.
func selectForCI(all []Mutant, now time.Time) ([]Mutant, error) {
	files, err := changedFiles()
	if err != nil {
		return nil, err
	}
	chosen, omitted := choose(all, files, int(now.Unix()/int64(week.Seconds())))
	for _, m := range omitted {
		fmt.Printf("%s  %s  LEFT OUT: more than %d are in changed files\n", m.Name, m.File, maxChanged)
	}
	return chosen, nil
}

// changedFiles returns the files that the commits of the week up to HEAD have changed, the
// latest first. The result depends on the history only: a fresh clone has no upstream.
func changedFiles() ([]string, error) {
	head, err := git("log", "-1", "--format=%ct")
	if err != nil {
		return nil, err
	}
	seconds, err := strconv.ParseInt(head, 10, 64)
	if err != nil {
		return nil, fmt.Errorf("read the time of HEAD: %w", err)
	}
	since := time.Unix(seconds, 0).Add(-week).Format(time.RFC3339)
	names, err := git("log", "--since="+since, "--format=", "--name-only")
	return strings.Fields(names), err
}

func git(args ...string) (string, error) {
	command := exec.Command("git", args...)
	command.Stderr = os.Stderr
	out, err := command.Output()
	if err != nil {
		return "", fmt.Errorf("git %s: %w", args[0], err)
	}
	return strings.TrimSpace(string(out)), nil
}

// choose returns up to maxChanged mutants of the files, in their order, and the next inTurn others
// from a position in the list that advances by inTurn each week. omitted are the remaining mutants
// of the files. Mutants of whole nodes come last, since one of them can use up the budget.
func choose(all []Mutant, files []string, turn int) (chosen, omitted []Mutant) {
	var changed []Mutant
	for _, file := range files {
		for _, m := range all {
			if (m.File == file || m.With != nil && m.With.File == file) && !slices.Contains(changed, m) {
				changed = append(changed, m)
			}
		}
	}
	n := min(len(changed), maxChanged)
	at := turn * inTurn % len(all)
	others := except(slices.Concat(all[at:], all[:at]), changed[:n])
	chosen = slices.Concat(changed[:n], others[:min(len(others), inTurn)])
	quick := slices.DeleteFunc(slices.Clone(chosen), runsWholeNodes)
	return append(quick, except(chosen, quick)...), except(changed, chosen)
}

// except returns the mutants of a list that another one lacks.
func except(list, other []Mutant) []Mutant {
	return slices.DeleteFunc(slices.Clone(list), func(m Mutant) bool {
		return slices.Contains(other, m)
	})
}

// isExcused reports whether CI passes although a mutant was not caught, because another run of the
// same commit may end differently: time ran out, or the result depends on the order of goroutines,
// which whole nodes do not repeat.
func isExcused(m *Mutant, err error) bool {
	if errors.Is(err, errBudget) || errors.Is(err, errLate) {
		return true
	}
	return runsWholeNodes(*m) && (errors.Is(err, errSurvived) || errors.Is(err, errControl))
}

// runsWholeNodes reports whether the test of a mutant is in one of the packages of the lab.
func runsWholeNodes(m Mutant) bool { return strings.HasPrefix(m.folder(), "cli/internal/lab/") }
