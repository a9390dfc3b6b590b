package main

import (
	"bytes"
	"context"
	"embed"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
)

//go:embed callers/*.py callers/*.ts callers/*.lua
var callers embed.FS

// project is a user's directory with both packages installed, and with the files of callers.
type project struct {
	dir, python string
}

// install packs the packages of the checkout, and installs them without a network.
func install(ctx context.Context, o options) (project, error) {
	p := project{filepath.Join(o.dir, "callers"), o.python}
	pack, err := filepath.Abs("transport/sdk/pack.sh")
	if err == nil {
		err = os.CopyFS(o.dir, callers)
	}
	if err == nil {
		err = os.WriteFile(filepath.Join(p.dir, "package.json"), []byte("{}"), 0o600)
	}
	if err != nil {
		return p, err
	}
	for _, words := range [][]string{
		{pack, ".", "0.0.0"},
		{p.python, "-m", "pip", "install", "--no-index", "--disable-pip-version-check", "--target",
			"site", "tidelock-0.0.0-py3-none-any.whl"},
		{"npm", "install", "--offline", "--no-audit", "--cache", "npm", "./tidelock-0.0.0.tgz"},
		{"esbuild", "rate.ts", "endure.ts", "--format=cjs", "--outdir=."},
	} {
		if _, err := output(p.command(ctx, words...)); err != nil {
			return p, err
		}
	}
	return p, nil
}

// caller returns the command that runs rate or endure. kind is node, threads or asyncio.
func (p project) caller(name, kind string, args ...string) []string {
	if kind == "node" {
		return append([]string{"node", name + ".js"}, args...)
	}
	return append([]string{p.python, name + ".py", kind}, args...)
}

func (p project) script() string { return filepath.Join(p.dir, "bank.lua") }

func (p project) command(ctx context.Context, words ...string) *exec.Cmd {
	c := exec.CommandContext(ctx, words[0], words[1:]...)
	c.Dir = p.dir
	c.Env = append(c.Environ(), "PYTHON="+p.python, "PYTHONPATH="+filepath.Join(p.dir, "site"))
	return c
}

// output runs a command, and returns what it prints. The error has its messages.
func output(c *exec.Cmd) (string, error) {
	var messages bytes.Buffer
	c.Stderr = &messages
	text, err := c.Output()
	if err != nil {
		return "", fmt.Errorf("%s: %w\n%s%s", c, err, text, &messages)
	}
	return strings.TrimSpace(string(text)), nil
}
