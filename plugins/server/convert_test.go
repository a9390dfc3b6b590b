package server

import (
	"context"
	"errors"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/persist/nodedir"
	"github.com/tidelock-raft/tidelock/persist/vfs"
	"github.com/tidelock-raft/tidelock/plugins"
	"github.com/tidelock-raft/tidelock/scripting"
)

// awayOptions are those of the store away, which has its files outside Env.Dir, and does not say
// which they are.
type awayOptions struct {
	Dir     string `help:"directory of the files"`
	Dropped string `help:"a write to report as dropped"`
}

type awayStore struct {
	core.Store
	dropped error
}

func (s awayStore) Dropped() error { return s.dropped }

func init() {
	plugins.RegisterStore("away", func(e plugins.Env, o awayOptions) (_ core.Store, err error) {
		var s awayStore
		if o.Dropped != "" {
			s.dropped = errors.New(o.Dropped)
		}
		if e.Dir = o.Dir; e.Dir == "" {
			return nil, errors.New("dir is missing")
		}
		s.Store, err = plugins.OpenStore("bbolt", e, nil)
		return s, err
	})
}

// testDisk is a disk with a fixed amount of free space.
type testDisk struct {
	vfs.FS
	free uint64
}

func (d testDisk) Space(string) (free, size uint64) { return d.free, 64 << 30 }

// onOp returns a large disk that calls a hook for some kinds of operation on paths with a part.
func onOp(part string, hook func() error, kinds ...vfs.OpKind) testDisk {
	return testDisk{vfs.NewFaulty(vfs.OS(), func(op vfs.Op) error {
		if slices.Contains(kinds, op.Kind) && strings.Contains(filepath.ToSlash(op.Path), part) {
			return hook()
		}
		return nil
	}), 32 << 30}
}

// converting is a node whose two machines count its starts.
type converting struct {
	*testing.T
	Config
	starts int64
}

func newConverting(t *testing.T, store Plugin) *converting {
	c := &converting{T: t, Config: alone(t, Config{Store: store})}
	c.start(store.Name)
	return c
}

// start runs the node with a store, and checks its data and that it leaves no other log.
func (c *converting) start(store string) core.NodeStatus {
	c.Helper()
	c.Store.Name = store
	n := must(Start(c.Context(), c.Config))
	defer n.Close()
	if c.starts++; c.starts == 1 {
		createOn(c.T, n, "named", scripting.KV())
	}
	for _, machine := range []*Node{n, must(n.Machine(c.Context(), "named"))} {
		if got := must(machine.Call(c.Context(), "incr", "n")); got != c.starts {
			c.Fatalf("%s: got %v, want %d", store, got, c.starts)
		}
	}
	for _, other := range []string{"wal", "bbolt", "pebble"} {
		if _, err := os.Stat(filepath.Join(c.Dir, other)); (err == nil) != (other == store) {
			c.Errorf("%s: the directory of %s: %v", store, other, err)
		}
	}
	return n.Status()
}

func (c *converting) refuses(store, why string) {
	c.Helper()
	config := c.Config
	config.Store.Name = store
	n, err := Start(c.Context(), must(config.Complete()))
	if err == nil {
		c.Fatalf("the node runs with %s: %v", store, n.Close())
	}
	e, ok := errors.AsType[*ConfigError](err)
	if !ok || e.Field != "Store" || !strings.Contains(err.Error(), why) {
		c.Errorf("%s: got %v, want %q", store, err, why)
	}
}

func TestStartConvertsTheLogToTheNamedStore(t *testing.T) {
	c := newConverting(t, Plugin{Name: "wal"})
	c.SnapshotEntries = 3
	for _, store := range []string{"bbolt", "pebble", "wal", "pebble", "bbolt"} {
		c.start(store)
	}
	c.refuses("", "to keep it, add --store bbolt; to convert it, add --store wal")
	c.start("wal")
}

func TestRefusedConversionKeepsTheLog(t *testing.T) {
	c := newConverting(t, Plugin{Name: "wal"})
	c.refuses("memory", "keeps snapshots itself. To start as before, set Config.Store to wal")
	for path, why := range map[string]string{
		"wal/notes": "notes is no part of the log", "pebble/notes": "pebble is not empty",
	} {
		path = filepath.Join(c.Dir, path)
		if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o700), os.Mkdir(path, 0o700)); err != nil {
			t.Fatal(err)
		}
		c.refuses("pebble", why)
		if err := os.Remove(path); err != nil {
			t.Error(err)
		}
	}
	c.StoreFS = testDisk{vfs.OS(), 256 << 20}
	c.refuses("pebble", "free beyond its reserve")
	c.StoreFS = onOp("/pebble/", func() error { return syscall.ENOSPC }, vfs.OpWrite)
	c.refuses("pebble", syscall.ENOSPC.Error())
	if _, err := os.Stat(filepath.Join(c.Dir, "pebble")); err == nil {
		t.Error("the copy is left")
	}
	c.StoreFS = nil
	c.start("wal")
}

func TestLogThatLacksEntriesIsNotConverted(t *testing.T) {
	c := newConverting(t, Plugin{Name: "wal"})
	runs := must(nodedir.ReadRuns(vfs.OS(), c.Dir))
	runs.Reach.Index++
	if err := runs.Write(vfs.OS(), c.Dir); err != nil {
		t.Fatal(err)
	}
	c.refuses("bbolt", "was acknowledged")
}

func TestStartDeletesTheLogThatAConversionHasLeft(t *testing.T) {
	c := newConverting(t, Plugin{Name: "wal"})
	fail := func() error { return syscall.EIO }
	c.StoreFS = onOp("/wal/", fail, vfs.OpRemove)
	c.Store.Name = "bbolt"
	if err := must(Start(t.Context(), c.Config)).Close(); err != nil {
		t.Fatal(err)
	}
	c.StoreFS = nil
	c.start("bbolt")

	c.StoreFS = onOp("/wal/", fail, vfs.OpWrite, vfs.OpRemove)
	c.refuses("wal", syscall.EIO.Error())
	if !must(nodedir.HasFiles(vfs.OS(), filepath.Join(c.Dir, "wal"))) {
		t.Fatal("no copy is left")
	}
	c.StoreFS = nil
	c.start("bbolt")
}

func TestFormerStoreGetsItsOptions(t *testing.T) {
	c, options := newConverting(t, Plugin{Name: "wal"}), map[string]string{"dir": t.TempDir()}
	c.Store.Options = options
	c.start("away")
	c.Store.Options, options["dropped"] = nil, "a torn write"
	c.refuses("wal", "dir is missing")
	c.OptionsOf = func(store string) map[string]string {
		return map[string]map[string]string{"away": options}[store]
	}
	if got := c.start("wal").Files.Dropped; got != options["dropped"] {
		t.Errorf("got dropped write %q, want %q", got, options["dropped"])
	}
	c.Store.Options = options
	c.refuses("away", "the target is not empty")
}

func TestConversionSparesTheFilesOfAMachine(t *testing.T) {
	c := &converting{T: t, Config: alone(t, Config{Machine: Plugin{Name: "ticks"}})}
	options := map[string]string{"dir": filepath.Join(c.Dir, "away")}
	c.Store = Plugin{"away", options}
	err := errors.Join(must(Start(t.Context(), c.Config)).Close(), os.Remove(nodedir.Machine(c.Dir)))
	if err != nil {
		t.Fatal(err)
	}
	c.Store.Options = nil
	c.OptionsOf = func(string) map[string]string { return options }
	c.refuses("wal", "machine ticks may have files in "+options["dir"])
	c.Machine.Name = "" // forgotten
	c.refuses("wal", "machine ticks may have files in "+options["dir"])
}

func TestLogThatTheFormerStoreDoesNotFindIsNotConverted(t *testing.T) {
	options := map[string]string{"dir": t.TempDir()}
	c := newConverting(t, Plugin{"away", options})
	c.Store.Options = nil
	c.OptionsOf = func(string) map[string]string { return map[string]string{"dir": t.TempDir()} }
	c.refuses("wal", "store away does not find the log")
	c.OptionsOf = func(string) map[string]string { return options }
	c.start("wal")
}

func TestLogIsNotConvertedIntoTheDirectoryThatIsDeleted(t *testing.T) {
	c := newConverting(t, Plugin{Name: "wal"})
	inner := filepath.Join(c.Dir, "wal", "new")
	c.Store.Options = map[string]string{"dir": inner}
	c.refuses("away", "the new store has put "+inner)
	c.Store.Options = nil
	c.start("wal")
}

func TestConversionSparesTheOtherDirectoriesOfTheNode(t *testing.T) {
	c := &converting{T: t, Config: alone(t, Config{})}
	options := map[string]string{"dir": filepath.Join(c.Dir, "away")}
	inner := filepath.Join(options["dir"], "snapshots")
	err := errors.Join(os.MkdirAll(inner, 0o700), os.Symlink(inner, nodedir.Snapshots(c.Dir)))
	if err != nil {
		t.Fatal(err)
	}
	c.Store.Options, c.SnapshotEntries = options, 3
	c.start("away")
	c.Store.Options, c.OptionsOf = nil, func(string) map[string]string { return options }
	c.refuses("wal", "a store needs a directory of its own")
	c.Store.Options = options
	c.start("away")
}

func TestSingleNodeDoesNotRestartWithoutItsLog(t *testing.T) {
	c := newConverting(t, Plugin{Name: "memory"})
	c.refuses("wal", "keeps snapshots itself")
	n, err := Start(t.Context(), c.Config)
	if err == nil {
		t.Fatalf("the node runs: %v", n.Close())
	}
	if want := "to start over, set Config.Dir to a new"; !strings.Contains(err.Error(), want) {
		t.Errorf("got %v, want %q", err, want)
	}
}

func TestNodeIsLiveAndCanBeStoppedWhileItConverts(t *testing.T) {
	c, ports := newConverting(t, Plugin{Name: "bbolt"}), make(chan string, 1)
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	config := c.Config
	config.Store.Name = "wal"
	config.ListenAPI = func(network, address string) (net.Listener, error) {
		l := must(net.Listen(network, address))
		ports <- l.Addr().String()
		return l, nil
	}
	config.StoreFS = onOp("/wal/", sync.OnceValue(func() error {
		defer stop()
		address := <-ports
		for path, want := range map[string]int{"/livez": 200, "/readyz": 503, "/safez": 503} {
			answer := must(http.Get("http://" + address + path))
			answer.Body.Close()
			if answer.StatusCode != want {
				t.Errorf("%s: got %s, want %d", path, answer.Status, want)
			}
		}
		return nil
	}), vfs.OpWrite)
	if _, err := Start(ctx, config); !errors.Is(err, context.Canceled) {
		t.Fatalf("got %v, want context.Canceled", err)
	}
	c.start("bbolt")
}
