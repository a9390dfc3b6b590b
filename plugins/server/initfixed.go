package server

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"path/filepath"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/sleep"
	"github.com/tidelock-raft/tidelock/persist/nodedir"
	"github.com/tidelock-raft/tidelock/persist/vfs"
	"github.com/tidelock-raft/tidelock/plugins/defaults"
	"github.com/tidelock-raft/tidelock/transport/client"
)

// initFixed is Init for a complete Config with a fixed id. founding.go has the side of the node.
func (c Config) initFixed(ctx context.Context) (members []core.DiscoveredNode, _ error) {
	_, port, _ := net.SplitHostPort(c.APIListen)
	address := cmp.Or(c.clientsAt(), net.JoinHostPort(defaults.Bind, port))
	to, err := client.New(client.Config{
		Endpoints: []string{address}, Dial: c.DialNodes(), AttemptTimeout: 2 * initTime,
	})
	if err != nil {
		return nil, err
	}
	defer to.Close()
	s, err := c.awaitWaitingNode(ctx, to, address)
	if err != nil {
		return nil, err
	}
	r := client.Request{
		Kind: core.RequestAccess, Data: []byte(initPrefix), Target: address, Local: true,
	}
	if s.NeedsLogin {
		defer func() { _ = vfs.OS().Remove(filepath.Join(c.Dir, nodedir.RecoveryTokenName)) }()
		if err := c.addLogin(&r); err != nil {
			return nil, err
		}
	}
	reply, err := to.Do(ctx, r)
	switch f, _ := errors.AsType[*core.Failure](err); {
	case err == nil:
		err = json.Unmarshal(reply.Value, &members)
		return members, err
	case f != nil && f.Code == codeHasData:
		return nil, fmt.Errorf("%w: %s", ErrClusterExists, f.Message)
	case f != nil && f.Code == codeNotFormed:
		return nil, fmt.Errorf("%w: %s", ErrNotFormed, f.Message)
	}
	return nil, fmt.Errorf("node %d may have founded the cluster; tidelock cluster why says whether "+
		"it has, and what it lacks: %w", c.ID, err)
}

// awaitWaitingNode returns the status of the node of c, if that waits for Init.
func (c Config) awaitWaitingNode(
	ctx context.Context, to *client.Client, address string,
) (core.NodeStatus, error) {
	for began := time.Now(); ; {
		limited, cancel := context.WithTimeout(ctx, initPatience)
		s, err := to.Status(limited, address)
		cancel()
		g, isOpen := s.Group(core.DefaultGroup)
		// A node that waits gives anybody its status. Others first ask a leader about the users.
		isRefused := core.IsDenied(err) || errors.Is(err, core.ErrNotLeader) ||
			errors.Is(err, core.ErrBusy)
		switch {
		case isOpen && s.Node != c.ID:
			return s, fmt.Errorf("%w: node %d answers at %s, and not node %d", ErrNotFormed, s.Node,
				address, c.ID)
		case g.UnreadyCause == core.UnreadyAwaitsInit:
			return s, nil
		case isOpen, isRefused:
			return s, fmt.Errorf("%w: node %d at %s does not wait for init", ErrClusterExists, c.ID,
				address)
		case time.Since(began) >= initPatience || sleep.For(ctx, initPeriod) != nil:
			return s, fmt.Errorf("%w: node %d does not answer at %s (%v); run init on its host while it "+
				"runs, with its flags", ErrNotFormed, c.ID, address, cmp.Or(err, errors.New(s.Unreached)))
		}
	}
}

// addLogin adds to the request of Init the recovery token, which proves that Init runs on the host
// of the node, and the hash of the admin's token.
func (c Config) addLogin(r *client.Request) error {
	_, err := nodedir.WriteRecoveryToken(vfs.OS(), c.Dir, time.Now().UnixNano())
	r.Credentials = new(core.Credentials)
	if err == nil {
		r.Credentials.Token, err = nodedir.ReadRecoveryToken(vfs.OS(), c.Dir, time.Now().UnixNano())
	}
	if err != nil {
		return fmt.Errorf("%w: %w; run init as the owner of the node's data directory, with its "+
			"--config or --data", ErrNotFormed, err)
	}
	if newToken := c.newAdminToken(); newToken != nil {
		hash, err := newToken()
		r.Data = append(r.Data, hash...)
		return err
	}
	return nil
}
