package main

import (
	"bytes"
	"context"
	_ "embed"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/lab/testcluster"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/transport/client"
	"github.com/tidelock-raft/tidelock/transport/tidelock"
)

const (
	nodes    = 5
	template = "tenant-template"
	pattern  = "tenant-*"
)

//go:embed tenant.lua
var script string

// site is a cluster with its users and its ledger.
type site struct {
	options
	machines int
	cluster  *testcluster.Cluster
	ledger   *ledger

	adminToken, appToken string
}

func nameOf(machine int) string { return fmt.Sprint("tenant-", machine+1) }

// start starts a cluster with access control, and with no other machine than the template.
func start(ctx context.Context, o options, machines int) (_ *site, err error) {
	if o.program, err = filepath.Abs(o.program); err != nil {
		return nil, err
	}
	s := &site{options: o, machines: machines}
	if err := s.place("first"); err != nil {
		return nil, err
	}
	if err = s.launch(ctx); err == nil {
		err = s.setUp(ctx)
	}
	if err != nil {
		return nil, errors.Join(err, s.close())
	}
	return s, nil
}

// place replaces the cluster by one of new nodes, which are not started.
func (s *site) place(name string) error {
	dir := filepath.Join(s.dir, name)
	places, err := testcluster.Ports(dir, nodes)
	if err = errors.Join(err, os.Mkdir(dir, 0o700)); err != nil {
		return err
	}
	config := client.Config{Credentials: &core.Credentials{Token: s.adminToken}}
	if s.cluster, err = testcluster.New(places, config); err != nil {
		return err
	}
	s.cluster.GiB = testcluster.NodeGiB
	for range places {
		s.cluster.Add(s.program, func(p testcluster.Place) []string {
			return append([]string{"node", "--cluster", name}, p.Flags("--peers", places)...)
		})
	}
	return nil
}

func (s *site) launch(ctx context.Context) error {
	for _, n := range s.cluster.Members() {
		if err := n.Start(); err != nil {
			return err
		}
	}
	_, err := s.cluster.AwaitLeader(ctx)
	return err
}

// setUp creates the users and the template, and connects the ledger.
func (s *site) setUp(ctx context.Context) (err error) {
	next := strings.Replace(script, "version = 1", "version = 2", 1)
	err = errors.Join(
		os.WriteFile(filepath.Join(s.dir, "v1.lua"), []byte(script), 0o600),
		os.WriteFile(filepath.Join(s.dir, "v2.lua"), []byte(next), 0o600))
	do := func(line string) (out string) {
		if err == nil {
			out, err = output(s.command(ctx, line))
		}
		return out
	}
	do("user add root --role admin --no-password")
	adminToken := do("token create root")
	do("user add app --no-password")
	do("role grant app write --on-machine " + pattern)
	do("role grant app provision --on-machine " + pattern + " --like " + template)
	s.appToken = do("token create app")
	do("machine create " + template + " --script v1.lua")
	do("access enable")
	if err != nil {
		return err
	}
	s.adminToken = adminToken
	config := s.cluster.Config()
	config.Credentials = &core.Credentials{Token: adminToken}
	if err := s.cluster.Connect(config); err != nil {
		return err
	}
	app, err := s.dial(ctx)
	if err == nil {
		s.ledger = newLedger(app, s.machines)
	}
	return err
}

// dial connects the application.
func (s *site) dial(ctx context.Context) (*tidelock.Client, error) {
	config := s.cluster.Config()
	config.Credentials, config.Timeout = &core.Credentials{Token: s.appToken}, time.Minute
	return tidelock.DialConfig(ctx, config)
}

func (s *site) close() (err error) {
	if s.ledger != nil {
		err = s.ledger.close()
	}
	return errors.Join(err, s.cluster.Close())
}

// command returns a command of raft-client, which the admin runs.
func (s *site) command(ctx context.Context, line string) *exec.Cmd {
	c := exec.CommandContext(ctx, filepath.Join(filepath.Dir(s.program), "raft-client"),
		strings.Fields(line)...)
	c.Dir = s.dir
	c.Env = append(c.Environ(), "RAFT_ENDPOINTS="+testcluster.Endpoints(s.cluster.Places()))
	if s.adminToken != "" {
		c.Env = append(c.Env, "RAFT_TOKEN="+s.adminToken)
	}
	return c
}

// output runs a command, and returns what it prints. The error has the end of its messages.
func output(c *exec.Cmd) (string, error) {
	const tailBytes = 2000
	var messages bytes.Buffer
	c.Stderr = &messages
	text, err := c.Output()
	if err != nil {
		all := append(text, messages.Bytes()...)
		return "", fmt.Errorf("%s: %w\n%s", c, err, all[max(len(all)-tailBytes, 0):])
	}
	return strings.TrimSpace(string(text)), nil
}
