package node

import (
	"errors"
	"testing"
	"testing/synctest"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/access"
	"github.com/tidelock-raft/tidelock/persist/memory"
	"github.com/tidelock-raft/tidelock/persist/snapfile"
	"github.com/tidelock-raft/tidelock/persist/vfs"
)

// lister is a journal that is a core.CommandLister.
type lister struct{ *journal }

func (lister) Commands() []string { return []string{"a"} }

func (lister) CommandName([]byte) string { return "a" }

// unclosed is a store that outlives its node.
type unclosed struct{ core.Store }

func (unclosed) Close() error { return nil }

func TestMachineThatListsNoCommandsStopsBeforeAnyCall(t *testing.T) {
	for _, snapshotEntries := range []int{1, 500} {
		synctest.Test(t, func(t *testing.T) {
			store := unclosed{memory.New()}
			snapshots, err := snapfile.Open(vfs.OS(), t.TempDir())
			if err != nil {
				t.Fatal(err)
			}
			var config Config
			n := startNodes(t, 1, func(c *Config) {
				c.Store, c.Snapshots, c.Engine.SnapshotEntries = store, snapshots, snapshotEntries
				c.Machine = func(core.GroupID) (core.StateMachine, error) {
					return lister{newJournal()}, nil
				}
				config = *c
			})[0]
			stamp := access.Stamp{Content: access.OfCommands, User: access.NodeUser}
			list := access.Encode(core.CommandList{Number: 1, Machine: "m", Enabled: []string{"a"}})
			insist(t, n, core.Request{Kind: core.RequestStamped, Data: append(stamp.Append(nil), list...)})
			synctest.Wait()
			if err := n.Close(); err != nil {
				t.Fatal(err)
			}

			config.Machine = func(core.GroupID) (core.StateMachine, error) { return newJournal(), nil }
			if n, err = New(config); err == nil {
				n.Start(plug{new(wire)})
				<-n.Done()
				err = n.Close()
			}
			if !errors.Is(err, core.ErrLacksCommand) {
				t.Errorf("a snapshot every %d entries: got %v", snapshotEntries, err)
			}
		})
	}
}
