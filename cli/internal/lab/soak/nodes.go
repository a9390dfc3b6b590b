package main

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"

	"github.com/tidelock-raft/tidelock/cli/internal/lab/testcluster"
	"github.com/tidelock-raft/tidelock/core"
)

func (s *site) container(p testcluster.Place) string {
	return filepath.Base(s.dir) + "-" + filepath.Base(p.Dir)
}

// startNodes starts a node on every host, as docs/operate/deploy.md says.
func (s *site) startNodes(ctx context.Context) error {
	for _, p := range s.places {
		if err := s.createContainer(ctx, p); err != nil {
			return err
		}
		if err := s.sh(ctx, "docker start %s", s.container(p)); err != nil {
			return err
		}
	}
	return testcluster.Await(ctx, "the nodes to wait for init", func() bool {
		return !slices.ContainsFunc(s.places, func(p testcluster.Place) bool {
			return s.sh(ctx, "tidelock ready --live --config config.ini %s", p.API) != nil
		})
	})
}

// form runs init, and sorts the places by the ids that it has given.
func (s *site) form(ctx context.Context) error {
	out, err := s.output(ctx, "raft-node init --config config.ini --output json")
	if err != nil {
		return err
	}
	var formed struct{ Members []core.DiscoveredNode }
	if err := json.Unmarshal([]byte(out), &formed); err != nil {
		return fmt.Errorf("init has printed %s: %w", out, err)
	}
	for i, p := range s.places {
		for _, m := range formed.Members {
			if m.API == p.API {
				s.places[i].ID = m.Node
			}
		}
	}
	slices.SortFunc(s.places, func(a, b testcluster.Place) int { return cmp.Compare(a.ID, b.ID) })
	for i, p := range s.places {
		if p.ID != core.NodeID(i+1) {
			return fmt.Errorf("init has printed %s, want the ids 1 to %d on %s", out, nodes, s.hosts())
		}
		err = errors.Join(err, s.followNode(ctx, p))
	}
	return err
}

// createContainer creates the container of a host, with an empty volume. All hosts have the same
// command, but for their address.
func (s *site) createContainer(ctx context.Context, p testcluster.Place) error {
	if err := os.Mkdir(p.Dir, 0o700); err != nil {
		return err
	}
	err := s.sh(ctx, `docker create --name %s --memory %s --memory-swap %[2]s --network host \
		--env RAFT_BIND=%s --no-healthcheck --user "$(id -u):$(id -g)" --volume %s:/data \
		--volume "$PWD:$PWD" --workdir "$PWD" %s node --config config.ini --data /data`,
		s.container(p), nodeMemory, hostOf(p), p.Dir, filepath.Base(s.dir))
	if err == nil {
		s.containers = append(s.containers, s.container(p))
	}
	return err
}

// removeContainer removes a container, and keeps its log.
func (s *site) removeContainer(ctx context.Context, name string) error {
	logErr := s.sh(ctx, "docker logs %s >>%s/%[1]s.log 2>&1", name, keptDir)
	err := s.sh(ctx, "docker rm --force --volumes %s", name)
	if err == nil {
		s.containers = slices.DeleteFunc(s.containers, func(c string) bool { return c == name })
	}
	return errors.Join(logErr, err)
}

// followNode gives the meter the process of a node that has started.
func (s *site) followNode(ctx context.Context, p testcluster.Place) error {
	out, err := s.output(ctx, "docker inspect --format {{.State.Pid}} %s", s.container(p))
	if err != nil {
		return err
	}
	pid, err := strconv.Atoi(out)
	s.meter.follow(int(p.ID)-1, pid)
	return err
}
