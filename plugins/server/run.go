package server

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/node"
	"github.com/tidelock-raft/tidelock/persist/nodedir"
	"github.com/tidelock-raft/tidelock/persist/vfs"
	"github.com/tidelock-raft/tidelock/plugins"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/base/problems"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/storage/records"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/storage/space"
)

// Run runs a node until ctx ends, and then shuts it down gracefully: a leader first transfers
// leadership. Errors: *ConfigError, those of package plugins and of the machine, core.ErrCorrupt
// for damaged data, and the error that made the node stop by itself.
//
// If a command or a query blocks a machine in Go 10 s after ctx has ended, Run returns an error
// that names it. The data directory then stays locked until that call returns. Run waits without a
// limit for a query of a core.View, and for a machine that takes or restores a snapshot.
func Run(ctx context.Context, c Config) error {
	err := runUnlessStuck(ctx, c, func(core.Host, string) {})
	if errors.Is(err, records.ErrInterrupted) {
		return nil
	}
	return err
}

// run is Run. It calls started once the node serves clients, and before that with its stand-in if
// it waits for an id.
func run(ctx context.Context, c Config, started func(core.Host, string)) error {
	c, err := c.complete()
	if err != nil {
		return err
	}
	c.problems = new(problems.List)
	c.Log = c.problems.Watch(c.Log)
	if c.ID != 0 {
		c.Log = c.Log.With("node", uint64(c.ID))
	}
	logMemory(c.Log)
	if err := cmp.Or(checkPlugins(c), c.checkListeners()); err != nil {
		return err
	}
	c = c.withFirstScript(c.defersVetting())
	if err := c.judgeScript(c.mayFound() && len(c.Peers) == 0); err != nil {
		return err
	}
	if c.needsLogin, err = c.checkExposure(); err != nil {
		return err
	}
	w := newWaiting(&c)
	s := &seeker{config: c, waiting: w, started: started}
	for again := true; again; {
		if c.discovers() {
			err = s.runOnce(ctx)
		} else {
			err = runOnce(ctx, c, w, started)
		}
		again, err = w.await(ctx, err)
	}
	if closing := closeAll(nil, w, s); err == nil {
		return closing
	}
	return err
}

// runOnce opens the data directory, and runs the node. It closes w once the node has opened.
func runOnce(ctx context.Context, c Config, w *waiting, started func(core.Host, string)) error {
	fsys := c.fs()
	if err := fsys.MkdirAll(c.Dir); err != nil {
		return fmt.Errorf("create data directory: %w", err)
	}
	lock, err := nodedir.Lock(fsys, c.Dir)
	if errors.Is(err, vfs.ErrLocked) {
		return mismatch("Dir", "%w", err)
	}
	if err != nil {
		return err
	}
	defer lock.Close()
	if err := nodedir.CheckMayStart(fsys, c.Dir); errors.Is(err, nodedir.ErrPending) {
		return mismatch("Dir", "%w", err)
	} else if err != nil {
		return err
	}
	w.watchStart()
	defer w.loading.stop()
	if err := records.RemoveLeftovers(fsys, c.Dir); err != nil {
		c.Log.Warn("temporary files left by a crash cannot be deleted; the node starts anyway, and "+
			"tries again at its next start", "err", err)
	}
	disk, err := c.openDisk(fsys)
	if err != nil {
		return err
	}
	r, err := c.claimDir(ctx, disk, w.loading)
	if err != nil {
		return err
	}
	if c.StoreFS == nil {
		c.StoreFS = r.StoreFS()
	}
	p, err := openParts(c, fsys, disk, r)
	if err == nil {
		err = p.runWithLeaderCalls(ctx, w, started)
	}
	return advise(nodedir.Damaged(err, c.Dir), c.Dir)
}

// openRecords opens the records of the data directory, whose log is kept by c.Store.
func (c Config) openRecords(disk *space.Disk) (*records.Records, error) {
	r, err := records.Open(records.Config{
		FS: c.fs(), Dir: c.Dir, Node: c.ID, Cluster: c.Cluster, Store: c.Store.Name,
		Machine: c.Machine.Name, MakeRoom: disk.Release,
		Repaired: func(path string) {
			c.Log.Warn("a bit of a file had flipped, and was corrected: check the disk", "file", path)
		},
		Skipped: func(damage error) {
			c.Log.Warn("the notes on its peers that this node saved while its disk was full are "+
				"damaged, so it may not detect a peer that runs on an older copy of its data directory",
				"err", damage)
		},
	})
	if err != nil {
		return nil, advise(asConfigError(err), c.Dir)
	}
	return r, c.checkTLSKept(r.Identity().PeerTLS)
}

// checkPlugins checks the names and options of the plugins, and the certificates, before the node
// writes to the disk.
func checkPlugins(c Config) error {
	if err := c.APITLS.Validate(); err != nil {
		return mismatch("APITLS", "TLS for clients: %w", err)
	}
	if _, err := c.openServices(); err != nil {
		return err
	}
	hooks, err := c.openWebhooks(node.NewClock())
	if err != nil {
		return err
	}
	hooks.warnOfSecrets()
	if _, err := c.openIssuers(c.Clock); err != nil {
		return err
	}
	if err := c.checkPeerTLS(); err != nil {
		return err
	}
	if c.discovers() {
		if _, err := c.discoveryNetwork(); err != nil {
			return err
		}
	}
	for _, transport := range c.Transports {
		err := plugins.Validate(plugins.Transport, transport.Name, c.optionsOf(transport))
		if err != nil {
			return err
		}
	}
	if err := plugins.Validate(plugins.Store, c.Store.Name, c.Store.Options); err != nil {
		return err
	}
	for _, api := range c.APIs {
		if err := plugins.Validate(plugins.API, api.Name, api.Options); err != nil {
			return err
		}
	}
	machine, err := c.withoutScript().openMachine()
	if err != nil {
		return err
	}
	return machine.Close()
}

// env returns what plugins get from the node; the directory is that of the store.
func (c Config) env() plugins.Env {
	return plugins.Env{
		Node: c.ID, Cluster: core.ClusterIDOf(c.Cluster), Dir: c.storeDir(), Seed: c.Seed, Log: c.Log,
		FS: c.StoreFS,
	}
}

// closeAll closes all in this order, and joins the errors to err.
func closeAll(err error, closers ...io.Closer) error {
	for _, c := range closers {
		err = errors.Join(err, c.Close())
	}
	return err
}
