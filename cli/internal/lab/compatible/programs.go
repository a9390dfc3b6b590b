package main

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"time"
)

// The directory of work has the source of the release, and a directory for each side. That has the
// binary in bin, the installed packages, and a copy of the release's tests of the packages.
const (
	source  = "release"
	oldSide = "old"
	newSide = "new"
)

// harness is the directory of package e2e.
const harness = "cli/internal/lab/e2e"

// guideTests are the tests of package e2e that type guides.
const guideTests = "^Test(Pages|GuidesToClusters|GuidesToScriptsAndClients|JSONExamples)AreTrue$"

// untypedGuides need more than the binary and the packages. Every other transcript must run.
var untypedGuides = []string{"clients/go.md", "clients/redis.md"}

// maxRun is the time limit of one run of a program.
const maxRun = 5 * time.Minute

// parts are the kinds of programs, in the order in which they start.
var parts = []string{
	"python", "javascript", "python-by-name", "javascript-by-name", "scripts", "guides",
}

// program is a guide, a script, or a file of tests of a package.
type program struct {
	part, name string
	run        func(side string, a attempt) checks
	nodes      *sharedSite // nil, if it starts its own
}

// attempt has the settings of a run.
type attempt struct {
	grace      time.Duration // see graces
	isRepeated bool
	only       []string // the tests of a package to run; default: all
}

func (p program) id() string { return p.part + "/" + p.name }

// idOf returns the name of a check of the program in reports and lists.
func (p program) idOf(check string) string { return p.id() + ": " + check }

// reserve keeps the program's nodes running until release.
func (p program) reserve() {
	if p.nodes != nil {
		p.nodes.users.Add(1)
	}
}

// release stops the nodes after their last program, because idle nodes take processor time too.
func (p program) release() {
	if p.nodes != nil && p.nodes.users.Add(-1) == 0 {
		p.nodes.stop()
	}
}

// finder makes the programs of a release.
type finder struct {
	ctx      context.Context
	work     string
	programs []program
	err      error
}

func findPrograms(ctx context.Context, work string) ([]program, error) {
	f := &finder{ctx: ctx, work: work}
	for _, l := range layouts {
		f.addPackages(l)
	}
	for _, file := range f.find(harness+"/testdata/script/*.txtar", "") {
		name := strings.TrimSuffix(path.Base(file), ".txtar")
		f.addTest("scripts", path.Base(file), "^TestScripts$", name)
	}
	for _, page := range append(f.find("docs/*/*.md", "```console"), f.find("README.md", "")...) {
		if name := strings.TrimPrefix(page, "docs/"); !slices.Contains(untypedGuides, name) {
			f.addTest("guides", name, guideTests, name)
		}
	}
	return f.programs, f.err
}

// find returns the files of the release that match a glob, and whose text matches a regexp.
func (f *finder) find(glob, text string) (found []string) {
	release := os.DirFS(filepath.Join(f.work, source))
	files, err := fs.Glob(release, glob)
	f.err = errors.Join(f.err, err)
	for _, file := range files {
		content, err := fs.ReadFile(release, file)
		f.err = errors.Join(f.err, err)
		if regexp.MustCompile(text).Match(content) {
			found = append(found, file)
		}
	}
	return found
}

// addTest adds a subtest of package e2e. It runs in the directory of the release, where its
// relative paths lead to the release's files, and with a network and processes of its own.
func (f *finder) addTest(part, name, test, subtest string) {
	selection := test + "/^" + strings.ReplaceAll(regexp.QuoteMeta(subtest), "/", "$/^") + "$"
	f.programs = append(f.programs, program{part, name, func(side string, a attempt) checks {
		dir := filepath.Join(f.work, side)
		got := f.execute(side, filepath.Join(source, harness), []string{
			"E2E_PROGRAMS=" + filepath.Join(dir, "bin"), "E2E_RELEASED_PACKAGES=" + dir,
			fmt.Sprint("E2E_RELEASED_GRACE=", a.grace), "ZONEINFO=" + os.DevNull,
		}, "unshare", "--net", "--pid", "--fork", "--kill-child", "--mount-proc",
			"bash", "-c", `ip link set lo up && "$@"; exit`, "-", // stays, and reaps orphans
			filepath.Join(f.work, "e2e.test"), "-test.run", selection)
		if len(got) == 0 {
			return parseChecks("", errors.New("package e2e does not run it"))
		}
		return got
	}, nil})
}

// addPackages adds the files of tests that run in a layout.
func (f *finder) addPackages(l layout) {
	nodes := &sharedSite{site: newSite(f.ctx, f.work, newSide)}
	nodes.variables = sync.OnceValues(func() ([]string, error) { return nodes.setUp(l) })
	add := func(part, file string, words ...string) {
		name := path.Base(file)
		f.programs = append(f.programs, program{part, name, func(side string, a attempt) checks {
			setUp := nodes.variables
			if side == oldSide || a.isRepeated { // what a failed test has done may hide its fault
				own := newSite(f.ctx, f.work, side)
				defer own.stop()
				setUp = func() ([]string, error) { return own.setUp(l) }
			}
			variables, err := setUp()
			if err != nil {
				return parseChecks("", err)
			}
			only := "ONLY_TESTS=" + strings.Join(a.only, "\n")
			return f.execute(side, side, append([]string{only}, variables...), words...)
		}, nodes})
	}
	for _, file := range f.find("transport/sdk/python/tests/test_*.py", l.files) {
		add("python"+l.suffix, file, os.Getenv("PYTHON"), "-u", "public.py", path.Base(file))
	}
	for _, file := range f.find("transport/sdk/javascript/test/*.test.mjs", l.files) {
		add("javascript"+l.suffix, file, "node", "--test-reporter=tap", path.Base(file))
	}
}

// execute runs a command with the binary and the packages of a side, in a directory below work.
func (f *finder) execute(side, dir string, variables []string, words ...string) checks {
	ctx, cancel := context.WithTimeout(f.ctx, maxRun)
	defer cancel()
	command := exec.CommandContext(ctx, words[0], words[1:]...)
	command.Dir, command.WaitDelay = filepath.Join(f.work, dir), time.Second
	command.Env = append(append(os.Environ(), variables...),
		"PATH="+filepath.Join(f.work, side, "bin")+":"+os.Getenv("PATH"),
		"PYTHONPATH="+filepath.Join(f.work, side, "site"))
	output, err := command.CombinedOutput()
	if errors.Is(err, exec.ErrWaitDelay) { // a failed test has left a process behind
		err = nil
	}
	return parseChecks(string(output), err)
}
