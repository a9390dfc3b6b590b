package main

import (
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
)

// sources has the directory with the source of each program.
var sources = map[string]string{
	"compare":  "cli/internal/lab/compare",
	"tidelock": "cli/tidelock",
}

// version is one side of `compare release`. It builds each program when it is first asked for.
type version struct {
	name     string
	programs string // the directory that has them
	source   string // the root of its source; empty: the programs are given
	built    map[string]bool
}

// findVersion returns the version of a directory of programs, of a commit, or, for an empty name,
// of the working tree. It puts what it makes under dir.
func findVersion(name, dir string) (*version, error) {
	if info, err := os.Stat(name); err == nil && info.IsDir() {
		programs, err := filepath.Abs(name)
		return &version{name: name, programs: programs}, err
	}
	dir, err := filepath.Abs(dir)
	if err != nil {
		return nil, err
	}
	out, err := output(exec.Command("git", "rev-parse", "--show-toplevel"))
	if err != nil {
		return nil, err
	}
	root := strings.TrimSpace(string(out))
	v := &version{name: "this tree", programs: dir, source: root, built: map[string]bool{}}
	if name == "" {
		return v, nil
	}
	v.name, v.source = name, filepath.Join(dir, "source")
	archive, err := output(exec.Command("git", "-C", root, "archive", "--end-of-options", name))
	if err != nil {
		return nil, fmt.Errorf("%q is neither a directory nor a commit: %w", name, err)
	}
	if err := os.MkdirAll(v.source, 0o700); err != nil {
		return nil, err
	}
	unpack := exec.Command("tar", "-x", "-C", v.source)
	unpack.Stdin = bytes.NewReader(archive)
	_, err = output(unpack)
	return v, err
}

// path returns the path of a program.
func (v *version) path(program string) string { return filepath.Join(v.programs, program) }

// provide makes sure that a program exists.
func (v *version) provide(program string) error {
	if v.source == "" || v.built[program] {
		_, err := exec.LookPath(v.path(program))
		return err
	}
	fmt.Fprintf(os.Stderr, "building %s of %s\n", program, v.name)
	build := exec.Command("go", "build", "-trimpath", "-buildvcs=false", "-o", v.path(program), ".")
	build.Dir = filepath.Join(v.source, sources[program])
	build.Env = append(os.Environ(), "CGO_ENABLED=0")
	_, err := output(build)
	v.built[program] = err == nil
	return err
}

// output runs a command and returns its output. An error includes what it has said.
func output(c *exec.Cmd) ([]byte, error) {
	var said bytes.Buffer
	c.Stderr = &said
	out, err := c.Output()
	if err != nil {
		line := strings.Join(c.Args, " ")
		return nil, fmt.Errorf("%s: %w: %s", line, err, bytes.TrimSpace(said.Bytes()))
	}
	return out, nil
}
