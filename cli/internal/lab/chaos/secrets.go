package main

import (
	"bytes"
	"compress/gzip"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/tidelock-raft/tidelock/cli/internal/lab/testcluster"
)

// place is a set of files that must have no secret.
type place struct {
	name  string
	paths []string // files and directories
	// known is a text that the files have. If the search misses it, it would miss a secret too.
	known string
}

// collect saves what an operator may pass on, and returns it with the files of the nodes.
func (b *billing) collect() ([]place, error) {
	c := b.cluster
	backup, diag := filepath.Join(c.backups(), "all.snap"), filepath.Join(c.dir, "diag.tar.gz")
	_, err := c.operate("cluster", "snapshot", "save", "--all", backup)
	_, failed := c.tidelock("diag", diag)
	err = errors.Join(err, failed)
	var said string
	for _, line := range []string{
		"cluster status", "machine list", "status --on-machine billing", "describe --on-machine billing",
		"calls list --on-machine billing",
	} {
		text, failed := c.operate(append(strings.Fields(line), "--output", "json")...)
		said, err = said+text, errors.Join(err, failed)
	}
	status := filepath.Join(c.dir, "status.json")
	var logs, data []string
	for _, n := range c.Members() {
		logs, data = append(logs, n.Log()), append(data, n.Dir)
	}
	return []place{
		{"logs", logs, billingMachine}, {"data directories", data, "pm_debit"},
		{"a backup", []string{backup}, "pm_debit"}, {"status", []string{status}, "stripe"},
		{"diag", []string{diag}, "stripe"},
	}, errors.Join(err, os.WriteFile(status, []byte(said), 0o600))
}

func judgeSecrets(v *testcluster.Verdicts, secrets []string, places []place) {
	var sizes []string
	var err error
	for _, p := range places {
		n, failed := p.search(secrets)
		sizes, err = append(sizes, fmt.Sprintf("%s (%d KiB)", p.name, n>>10)), errors.Join(err, failed)
	}
	v.Judge("secrets", err, "none in %s", strings.Join(sizes, ", "))
}

// search returns an error if a file has a secret, and the number of bytes that it has searched.
func (p place) search(secrets []string) (n int, err error) {
	isReadable := false
	visit := func(path string, e fs.DirEntry, err error) error {
		if err != nil || !e.Type().IsRegular() {
			return err
		}
		text, err := readUnpacked(path)
		n, isReadable = n+len(text), isReadable || bytes.Contains(text, []byte(p.known))
		for _, secret := range secrets {
			if bytes.Contains(text, []byte(secret)) {
				return fmt.Errorf("%s has the secret %s", path, secret)
			}
		}
		return err
	}
	for _, path := range p.paths {
		err = errors.Join(err, filepath.WalkDir(path, visit))
	}
	if err == nil && !isReadable {
		err = fmt.Errorf("the search does not even find %q in %s", p.known, p.name)
	}
	return n, err
}

// readUnpacked reads a file, through gzip if its name says so.
func readUnpacked(path string) ([]byte, error) {
	text, err := os.ReadFile(path)
	if err != nil || filepath.Ext(path) != ".gz" {
		return text, err
	}
	unpacked, err := gzip.NewReader(bytes.NewReader(text))
	if err != nil {
		return nil, err
	}
	return io.ReadAll(unpacked)
}
