package client

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/access"
	"github.com/tidelock-raft/tidelock/core/directory"
)

// MachineSettings are the settings that SetMachine changes. At least one is required.
type MachineSettings struct {
	MaxSize  *int64 // the size limit in bytes; zero removes it; nil: unchanged
	Replicas int    // odd; zero: unchanged
}

// SetMachine commits the size limit of a machine, and waits until it has the number of replicas. It
// returns its group, or nil for core.DefaultMachine. It can be repeated.
//
// Errors: those of Machines, ErrUnfinished, and a *core.Failure with CodeNotAsPlanned.
func (c *Client) SetMachine(
	ctx context.Context, name string, s MachineSettings,
) (g *directory.Group, err error) {
	c, release := c.cluster()
	defer release()
	if err := c.needLevel(ctx, min(core.LevelMaxSize, core.LevelResize)); err != nil {
		return nil, err
	}
	r := directory.Request{Verb: directory.Set, Name: name, MaxSize: s.MaxSize, Replicas: s.Replicas}
	if name == core.DefaultMachine {
		_, err := c.ask(ctx, "", r, nil)
		return nil, err
	}
	if _, err := c.ask(ctx, "", r, &g); err != nil || s.Replicas == 0 {
		return g, err
	}
	err = c.poll(ctx, func(d *directory.Directory) (bool, error) {
		switch now := d.Group(g.ID); {
		case now == nil || now.State != directory.Ready:
			return true, failure(CodeNotAsPlanned, "machine %s was dropped in the meantime", name)
		case now.IsMoving():
			return false, nil
		case len(now.Replicas) != s.Replicas:
			return true, failure(CodeNotAsPlanned, "the move was cancelled or no longer possible: "+
				"machine %s is on the nodes %v", name, now.Replicas)
		default:
			g = now
			return true, nil
		}
	})
	if err != nil {
		return nil, unfinished(err, "machine %s is moving to the nodes %v", name, g.Replicas)
	}
	return g, nil
}

// Upgrade raises the cluster to the feature level of this version, unless it has that, and waits
// until every machine has followed. That cannot be undone. It can be repeated.
//
// With ErrUnfinished it returns the machines that were left; the cluster raises each as soon as
// that has a leader. Other errors: those of Change and Machines.
func (c *Client) Upgrade(ctx context.Context) (left []directory.Lag, err error) {
	c, release := c.cluster()
	defer release()
	level := core.NewestFeatureLevel()
	if !c.hasLevel(ctx, level) {
		_, _, err := c.Change(ctx, core.Change{Level: level})
		if err != nil && !c.hasLevel(ctx, level) { // an earlier request may have come first
			return nil, err
		}
	}
	for pause := firstPoll; ; pause = min(2*pause, lastPoll) {
		var now []directory.Lag
		_, err = c.ask(ctx, "", directory.Request{Verb: directory.Lagging}, &now)
		if err == nil {
			if left = now; len(left) == 0 {
				return nil, nil
			}
		} else if !errors.Is(err, ErrUnavailable) && ctx.Err() == nil {
			break
		}
		if end := wait(ctx, pause, c.life.Done()); end != errExpired {
			if err = end; end == nil {
				err = core.ErrClosed
			}
			break
		}
	}
	return left, unfinished(stoppedError{err}, "the cluster has feature level %d; %s", level,
		describeLags(left))
}

func describeLags(left []directory.Lag) string {
	if len(left) == 0 {
		return "its machines were not checked"
	}
	var list []string
	for _, l := range left {
		list = append(list, fmt.Sprintf("%s (%s)", l.Machine, l.Reason))
	}
	return "machines that have yet to follow: " + strings.Join(first(list), ", ")
}

// level returns the committed feature level of the cluster as a node knows it that has caught up,
// or zero.
func (c *Client) level(ctx context.Context) (core.FeatureLevel, error) {
	reply, err := c.ask(ctx, "", directory.Request{Verb: directory.List}, nil)
	if err != nil {
		return 0, err
	}
	s, err := c.Status(ctx, reply.Endpoint)
	if g, _ := s.Group(core.DefaultGroup); err == nil && !g.Upgrading {
		return g.FeatureLevel, nil
	}
	return 0, err
}

// hasLevel reports whether the cluster is known to have a feature level.
func (c *Client) hasLevel(ctx context.Context, level core.FeatureLevel) bool {
	got, _ := c.level(ctx) // the request that follows reports the error
	return got >= level
}

// needLevel returns a failure if the cluster is known to be below a level. A node of an earlier
// version would only say that it cannot decode the request.
func (c *Client) needLevel(ctx context.Context, level core.FeatureLevel) error {
	got, err := c.level(ctx)
	if errors.Is(err, ErrUnavailable) || ctx.Err() != nil {
		return err
	}
	if got != 0 && got < level {
		return failure(access.CodeNotUpgraded, "this needs feature level %d, and the cluster is at %d; "+
			"when all nodes run this version, run raft-client cluster upgrade", level, got)
	}
	return nil
}
