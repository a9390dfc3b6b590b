package e2e

import (
	"archive/tar"
	"compress/gzip"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/cli/internal/lab/testcluster"
	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/core"
)

// held has queries and their results, which are the same in each data set and in its backup.
var held = [][2]string{
	{"get k1", "value-of-1"},
	{"get k77", "value-of-77"},
	{"get k100", "(nil)"}, // deleted
	{"get text", `ümläut "quotes"`},
	{"query kinds", `[true,true,9007199254740992,-70000,true,"c","seven","integer key"]`},
	{"query added", `[["from",1],["len",125],["y","new"]]`}, // by migrate, and afterwards
}

// TestReleasedDataIsRead starts nodes on the data of released versions, one data set for each
// store. testdata/released/README.md describes the data.
func TestReleasedDataIsRead(t *testing.T) {
	files, err := filepath.Glob("testdata/released/*.tar.gz")
	if err != nil || len(files) == 0 {
		t.Fatalf("no data sets: %v", err)
	}
	for _, file := range files {
		name := strings.TrimSuffix(filepath.Base(file), ".tar.gz")
		t.Run(name, func(t *testing.T) {
			store, _, _ := strings.Cut(name, "-")
			dir := filepath.Join(unpack(t, file), store)
			checkReplay(t, dir)
			c := released(t, dir, store)
			last := text(t, dir, "last")
			reads(t, c, append(held, [2]string{"get p16", last}, [2]string{"get after", "backup"},
				[2]string{"get last", "of all"}))
			c.Client(t, "put", "k2", "again").Want(t, exit.OK, "OK leader=")
			checkTimers(t, c, text(t, dir, "timer"))
			checkMembers(t, c)
			for _, n := range c.Nodes() {
				if code := n.Stop(t); code != exit.OK {
					t.Errorf("node %d ended with code %d", n.ID, code)
				}
			}
			for _, n := range c.Nodes() {
				n.Restart(t)
			}
			c.Leader(t)
			reads(t, c, append(held, [2]string{"get k2", "again"}))
			c.Client(t, "script", "show", "--version", "1", "--source").Want(t, exit.OK, "version = 1")
			c.Client(t, "get", "k2").Want(t, exit.OK, "again")
			c.Settled(t, 3)

			backup := programs.Restored(t, 1, filepath.Join(dir, "backup.snap"))
			reads(t, backup, append(held, [2]string{"get p16", last}, [2]string{"get after", "(nil)"}))
			backup.Client(t, "put", "after", "restore").Want(t, exit.OK, "OK leader=")
		})
	}
}

// TestReleasedDataGetsKeysAndUsers uses features that 0.1 lacks on its data, without cluster
// upgrade.
func TestReleasedDataGetsKeysAndUsers(t *testing.T) {
	c := released(t, filepath.Join(unpack(t, "testdata/released/wal-68d9779.tar.gz"), "wal"), "wal")
	for i, n := range c.Nodes() {
		Eventually(t, "the raise of the level", func() bool {
			status, _, _ := n.ask(t.Context(), "GET", "/readyz", "", nil)
			return status == http.StatusOK
		})
		status, text, err := n.ask(t.Context(), "POST", "/v1/commands/put", `["k","first"]`,
			http.Header{"Idempotency-Key": {"1"}, "Raft-Timeout": {"20s"}})
		if err != nil || status != http.StatusOK {
			t.Fatalf("node %d: got %d %s, %v", n.ID, status, text, err)
		}
		if i == 0 {
			c.says(t, "put k second", exit.OK, "OK")
		}
	}
	reads(t, c, [][2]string{{"get k", "second"}})
	Eventually(t, "the user to be added", func() bool { // the leader may change
		return strings.Contains(c.Client(t, "user", "add", "root", "--no-password").Out, "exists")
	})
	c.Settled(t, 3)
}

// reads checks the results of queries.
func reads(t *testing.T, c *Cluster, answers [][2]string) {
	t.Helper()
	for _, one := range answers {
		if o := c.Client(t, strings.Fields(one[0])...); o.Out != one[1]+"\n" {
			t.Errorf("%s: got code %d, %s%s\nwant %s", one[0], o.Code, o.Out, o.Err, one[1])
		}
	}
}

// checkReplay replays the log of each node. The digest, the number of sessions and the size of each
// collection must equal those that the released version printed.
func checkReplay(t *testing.T, dir string) {
	t.Helper()
	got := ""
	for _, id := range []string{"1", "2", "4"} {
		replay := programs.Start(t, dir, "tidelock", "log", "replay", "node"+id)
		check(t, replay, exit.OK, "committed=yes")
		got += replay.Output()
	}
	// The node that was stopped first has a lower commit index.
	index := regexp.MustCompile(`(?m)^index=\d+ `)
	got = strings.TrimSpace(index.ReplaceAllString(got, ""))
	if want := index.ReplaceAllString(text(t, dir, "replayed"), ""); got != want {
		t.Errorf("log replay: got\n%s\nwant\n%s", got, want)
	}
}

// checkTimers checks the timer that was due while the nodes were down, and cancels the other one.
func checkTimers(t *testing.T, c *Cluster, later string) {
	t.Helper()
	Eventually(t, "the timer that is due", func() bool {
		return c.Client(t, "query", "fired").Out == `[["soon",1]]`+"\n"
	})
	c.Client(t, "call", "forget", later).Want(t, exit.OK, "true")
	c.Client(t, "query", "@events", "told").Want(t, exit.OK, `"value":"later"`)
}

// checkMembers checks that node 3 is not a member.
func checkMembers(t *testing.T, c *Cluster) {
	t.Helper()
	o := c.Client(t, "cluster", "members")
	if voters := regexp.MustCompile(`(?m)^[124] +voter `).FindAllString(o.Out, -1); len(voters) != 3 {
		t.Errorf("members: got code %d, %s%s\nwant voters 1, 2 and 4", o.Code, o.Out, o.Err)
	}
	c.Client(t, "cluster", "add", "3", "127.0.0.1:21303").Want(t, exit.Failed, `"error":"invalid"`)
}

// released starts the nodes 1, 2 and 4 on their data. The data contain the addresses of the nodes,
// which another process may use now. So the nodes run a program with transport unixsock, whose
// addresses are names of Unix sockets.
func released(t *testing.T, dir, store string) *Cluster {
	t.Helper()
	c := &Cluster{Dir: dir, programs: onSockets(t), bootstrapped: true}
	ports := FreePorts(t, 3)
	for i, id := range []core.NodeID{1, 2, 4} {
		n := &Node{cluster: c, Place: testcluster.Place{
			ID: id, API: fmt.Sprintf("127.0.0.1:%d", ports[i]),
		}}
		n.args = []string{
			"--id", fmt.Sprint(id), "--data", fmt.Sprintf("node%d", id), "--cluster", "corpus",
			"--store", store, "--transport", "unixsock", "--base-port", "21300",
			"--api-listen", n.API,
		}
		if store == "wal" {
			n.args = append(n.args, "--store.wal.segment", "256KiB")
		}
		c.nodes = append(c.nodes, n)
		n.Restart(t)
	}
	c.Leader(t)
	return c
}

// onSockets returns the programs of testdata/released/unixsock, which only its first call builds.
// It gives their sockets a new directory with a short path, because their names are limited.
func onSockets(t *testing.T) *Programs {
	t.Helper()
	dir := filepath.Join(programs.dir, "unixsock")
	if _, err := os.Stat(dir); err != nil {
		build := exec.CommandContext(t.Context(), "go", "build", "-o", filepath.Join(dir, "tidelock"),
			"./testdata/released/unixsock")
		if output, err := build.CombinedOutput(); err != nil {
			t.Fatalf("go build: %v\n%s", err, output)
		}
		for _, link := range []string{"raft-node", "raft-client"} {
			if err := os.Symlink("tidelock", filepath.Join(dir, link)); err != nil {
				t.Fatal(err)
			}
		}
	}
	sockets, err := os.MkdirTemp(programs.dir, "")
	if err != nil {
		t.Fatal(err)
	}
	t.Setenv("TMPDIR", sockets)
	return &Programs{dir}
}

// text reads a file of a data set.
func text(t *testing.T, dir, name string) string {
	t.Helper()
	content, err := os.ReadFile(filepath.Join(dir, name))
	if err != nil {
		t.Fatal(err)
	}
	return strings.TrimSpace(string(content))
}

// unpack unpacks an archive into a directory of the test.
func unpack(t *testing.T, archive string) string {
	t.Helper()
	dir := t.TempDir()
	file, err := os.Open(archive)
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	plain, err := gzip.NewReader(file)
	if err != nil {
		t.Fatal(err)
	}
	for files := tar.NewReader(plain); ; {
		header, err := files.Next()
		if errors.Is(err, io.EOF) {
			return dir
		}
		if err != nil {
			t.Fatal(err)
		}
		path := filepath.Join(dir, filepath.FromSlash(header.Name))
		if header.Typeflag == tar.TypeDir {
			err = os.MkdirAll(path, 0o700)
		} else {
			var content []byte
			if content, err = io.ReadAll(files); err == nil {
				err = os.WriteFile(path, content, 0o600)
			}
		}
		if err != nil {
			t.Fatal(err)
		}
	}
}
