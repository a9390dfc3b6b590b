package datadir

import (
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/plugins/server"
	"github.com/tidelock-raft/tidelock/transport/client"
)

// TestExamineRefusesWhatANodeRefuses damages the directory of a node with a named machine at
// random. Examine must report damage of the node if and only if the node does not start.
func TestExamineRefusesWhatANodeRefuses(t *testing.T) {
	c := server.Config{
		ID: 1, Listen: "127.0.0.1:0", APIListen: "127.0.0.1:0", SnapshotEntries: 100,
		Log: slog.New(slog.DiscardHandler), Tick: time.Millisecond, Heartbeat: 5 * time.Millisecond,
		Election: 20 * time.Millisecond,
	}
	root := t.TempDir()
	whole, older, other := filepath.Join(root, "a"), filepath.Join(root, "b"), filepath.Join(root, "c")
	use(t, c, whole, "shop")
	noError(t, os.CopyFS(older, os.DirFS(whole)))
	use(t, c, whole, "bank")
	use(t, c, other, "shop")
	refused := 0
	for seed := range uint64(120) {
		c.Dir = filepath.Join(root, "damaged")
		noError(t, errors.Join(os.RemoveAll(c.Dir), os.CopyFS(c.Dir, os.DirFS(whole))))
		what := damage(t, rand.New(rand.NewPCG(seed, 0)), c.Dir, older, other)
		_, found := Examine(c.Dir, nil)
		n, err := server.Start(t.Context(), c)
		if err == nil {
			err = n.Close()
		}
		if _, ok := errors.AsType[*server.ConfigError](err); ok {
			continue // Examine does not know the configuration
		}
		if err != nil {
			refused++
		}
		if isOfNode := found != nil && !errors.As(found, &ReplicaError{}); isOfNode != (err != nil) {
			t.Errorf("seed %d, %s:\nExamine: %v\nStart: %v", seed, what, found, err)
		}
	}
	if refused < 30 {
		t.Errorf("the node refused only %d directories", refused)
	}
}

// use runs a node, creates a machine, and writes until there is a snapshot.
func use(t *testing.T, c server.Config, dir, machine string) {
	const script = `return { name = "m", version = 1, commands = { pass = function() end } }`
	c.Dir = dir
	r := runForTest(t, c)
	_, err := r.client.CreateMachine(t.Context(), client.NewMachine{
		Name: machine, Replicas: 1, Script: []byte(script),
	})
	noError(t, err)
	for i := range 300 {
		r.do(t, core.RequestCommand, "put", fmt.Sprint(i), machine)
	}
	r.close(t)
}

// damage changes a file or a subdirectory of dir, and says how. The copies are other directories.
func damage(t *testing.T, draw *rand.Rand, dir string, copies ...string) string {
	var names []string
	noError(t, fs.WalkDir(os.DirFS(dir), ".", func(name string, _ fs.DirEntry, err error) error {
		if name != "." && !strings.HasSuffix(name, "lock") {
			names = append(names, name)
		}
		return err
	}))
	name := names[draw.IntN(len(names))]
	path := filepath.Join(dir, name)
	content, _ := os.ReadFile(path) // empty for a directory
	noError(t, os.RemoveAll(path))
	at := draw.IntN(max(1, len(strings.TrimRight(string(content[:len(content)/2]), "\x00"))))
	switch kind := draw.IntN(3 + len(copies)); {
	case kind >= 3:
		from := filepath.Join(copies[kind-3], name)
		if content, err := os.ReadFile(from); err == nil {
			write(t, path, string(content))
		} else if !errors.Is(err, fs.ErrNotExist) {
			noError(t, os.CopyFS(path, os.DirFS(from)))
		}
		return "replaced by " + from
	case kind == 0 || len(content) == 0:
		return name + " removed"
	case kind == 1:
		write(t, path, string(content[:at]))
		return fmt.Sprintf("%s cut at %d", name, at)
	}
	content[at] ^= 1 << draw.IntN(8)
	write(t, path, string(content))
	return fmt.Sprintf("%s changed at %d", name, at)
}
