package main

import (
	"context"
	"net"
	"os/exec"
	"path/filepath"
	"slices"
	"syscall"

	"github.com/tidelock-raft/tidelock/cli/internal/lab/testcluster"
	"github.com/tidelock-raft/tidelock/transport/client"
)

// servers are a cluster of three nodes and a redis-server, on free ports of 127.0.0.1.
type servers struct {
	*testcluster.Cluster
	redis        *testcluster.Process
	redisAddress string
	program      string // the raft-node to run; empty: start builds one
	nodeGiB      int    // the memory of a node; zero: no limit
}

// start starts the servers, with their files in dir and additional flags for the nodes. After an
// error, some may run until stop.
func (s *servers) start(dir string, flags ...string) error {
	if s.program == "" {
		s.program = filepath.Join(dir, "raft-node")
		if err := testcluster.Build(dir, "raft-node"); err != nil {
			return err
		}
	}
	places, err := testcluster.Ports(dir, 4)
	if err != nil {
		return err
	}
	s.redisAddress = places[3].API
	if err := s.startRedis(dir); err != nil {
		return err
	}
	if s.Cluster, err = testcluster.New(places[:3], client.Config{}); err != nil {
		return err
	}
	s.GiB = s.nodeGiB
	flags = append([]string{"--script", "redis", "--api.redis.timeout", "1m"}, flags...)
	if err = s.Launch(context.Background(), s.program, 3, flags...); err != nil {
		return err
	}
	return testcluster.Await(context.Background(), "answers of all servers", func() bool {
		return !slices.ContainsFunc(places, func(p testcluster.Place) bool {
			out, _ := exec.Command("redis-cli", "-u", "redis://"+p.API, "del", "none").Output()
			return string(out) != "0\n"
		})
	})
}

func (s *servers) startRedis(dir string) (err error) {
	host, port, _ := net.SplitHostPort(s.redisAddress)
	redis := exec.Command("redis-server", "--bind", host, "--port", port,
		"--dir", dir, "--save", "", "--appendonly", "yes", "--appendfsync", "always")
	redis.Env = []string{"LC_ALL=C"} // SORT depends on the locale
	s.redis, err = testcluster.Start(redis)
	return err
}

func (s *servers) stop() {
	if s.Cluster != nil {
		_ = s.Close()
	}
	if s.redis != nil {
		_ = s.redis.Signal(syscall.SIGTERM)
		s.redis.Wait()
	}
}
