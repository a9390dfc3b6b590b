//go:build sdk

package types

// These tests run tsc, mypy and the wrappers themselves. transport/sdk/test.sh sets TIDELOCK_SDK to
// a directory in which both packages are installed.

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/lab/testcluster"
	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/transport/client"
)

const toolTimeout = 5 * time.Minute

// project is a directory with the wrappers of all scripts, and the files of testdata/uses.
type project struct {
	t     *testing.T
	dir   string
	files []string // the wrappers, right and wrong
}

func TestSDKWrappers(t *testing.T) {
	url := startNode(t)
	t.Run("typescript", func(t *testing.T) {
		p := newProject(t, "--typescript", ".ts")
		out, _ := p.run(append([]string{"tsc", "--strict", "--noUnusedLocals", "--target", "es2020",
			"--module", "node16", "--pretty", "false", "--skipLibCheck"}, p.files...)...)
		p.wantErrors(out, `(?m)^(\S+)\((\d+),\d+\): error`, "wrong.ts")
		p.must("node", "-e", `require("./right.js").main(process.argv[1])`, url)
	})
	t.Run("python", func(t *testing.T) {
		p, python := newProject(t, "--python", ".py"), cmp.Or(os.Getenv("PYTHON"), "python3")
		out, _ := p.run(append([]string{"mypy", "--strict", "--python-version=3.8"}, p.files...)...)
		p.wantErrors(out, `(?m)^(\S+):(\d+): error`, "wrong.py")
		p.must("flake8", "--extend-ignore=E501,E741") // the script decides lengths and names
		p.must(python, "-W", "error", "-c", "import glob, importlib\n"+
			"for name in glob.glob('of_*.py'): importlib.import_module(name[:-3])")
		p.must(python, "right.py", url)
	})
}

// startNode starts a node with awkward.lua, and returns its URL.
func startNode(t *testing.T) string {
	dir := t.TempDir()
	if err := testcluster.Build(dir, "raft-node"); err != nil {
		t.Fatal(err)
	}
	places, err := testcluster.Ports(dir, 1)
	if err != nil {
		t.Fatal(err)
	}
	c, err := testcluster.New(places, client.Config{})
	if err == nil {
		err = c.Launch(t.Context(), filepath.Join(dir, "raft-node"), 1,
			"--script", "testdata/awkward.lua")
	}
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = c.Close() }) // it only kills the node
	return "http://" + places[0].API
}

func newProject(t *testing.T, language, extension string) project {
	installed := os.Getenv("TIDELOCK_SDK")
	if installed == "" {
		t.Fatal("TIDELOCK_SDK is not set; run make test-sdk")
	}
	dir, err := os.MkdirTemp(installed, "types") // Node looks for packages in the parents
	if err == nil {
		t.Cleanup(func() { _ = os.RemoveAll(dir) }) // test.sh removes what is left
		err = os.CopyFS(dir, os.DirFS("testdata/uses"))
	}
	if err != nil {
		t.Fatal(err)
	}
	p := project{t, dir, []string{"right" + extension, "wrong" + extension}}
	for _, script := range scripts(t) {
		code, out, messages := runTypes(script, language)
		if code != exit.OK || messages != "" {
			t.Fatalf("%s: got code %d and %s", script, code, messages)
		}
		name := "of_" + snakeCase(filepath.Base(filepath.Dir(script))+" "+
			strings.TrimSuffix(filepath.Base(script), ".lua")) + extension
		writeFile(t, filepath.Join(dir, name), out)
		p.files = append(p.files, name)
	}
	return p
}

// scripts returns the paths of all examples, without their tests and modules.
func scripts(t *testing.T) []string {
	paths, _ := filepath.Glob("../../../../examples/*/*.lua") // the pattern is valid
	paths = slices.DeleteFunc(paths, func(path string) bool {
		return strings.HasSuffix(path, "_test.lua") ||
			!strings.HasPrefix(filepath.Base(path), filepath.Base(filepath.Dir(path)))
	})
	if len(paths) < 10 {
		t.Fatalf("got only the examples %q", paths)
	}
	return append(paths, "../../../../scripting/machines/kv.lua", "testdata/shop.lua",
		"testdata/awkward.lua")
}

func (p project) run(words ...string) (string, error) {
	ctx, cancel := context.WithTimeout(p.t.Context(), toolTimeout)
	defer cancel()
	c := exec.CommandContext(ctx, words[0], words[1:]...)
	c.Dir = p.dir
	c.Env = append(c.Environ(), "PYTHONPATH="+filepath.Join(filepath.Dir(p.dir), "site"))
	out, err := c.CombinedOutput()
	return string(out), err
}

func (p project) must(words ...string) {
	p.t.Helper()
	if out, err := p.run(words...); err != nil {
		p.t.Errorf("%s: %v\n%s", words[0], err, out)
	}
}

// wantErrors checks that a checker has found errors in exactly those lines of a file that end with
// the word wrong. The pattern matches the file and the line of an error.
func (p project) wantErrors(out, pattern, file string) {
	p.t.Helper()
	var got, want []string
	for _, found := range regexp.MustCompile(pattern).FindAllStringSubmatch(out, -1) {
		got = append(got, found[1]+":"+found[2])
	}
	text, _ := os.ReadFile(filepath.Join(p.dir, file)) // without it, want is empty
	for i, line := range strings.Split(string(text), "\n") {
		if strings.HasSuffix(line, " wrong") {
			want = append(want, fmt.Sprint(file, ":", i+1))
		}
	}
	if got = distinct(got); len(want) == 0 || !slices.Equal(got, want) {
		p.t.Errorf("got errors at %s\nwant %s", got, want)
	}
	p.t.Log(out)
}
