package main

import (
	"context"
	_ "embed"
	"fmt"
	"os/exec"
	"strings"
)

//go:embed follow.py
var follower string

// follow runs follow.py with the package of the checkout, until it has seen a write of the ledger
// on each machine.
func (s *site) follow(ctx context.Context) (string, error) {
	var urls []string
	for _, p := range s.cluster.Places() {
		urls = append(urls, "http://"+p.API)
	}
	c := exec.CommandContext(ctx, s.python, "-B", "-c", follower, strings.Join(urls, ","),
		fmt.Sprint(s.machines))
	c.Env = append(c.Environ(), "PYTHONPATH=transport/sdk/python", "RAFT_TOKEN="+s.appToken)
	text, err := output(c)
	if err != nil {
		return "", fmt.Errorf("follow.py: %w", err)
	}
	return text, nil
}
