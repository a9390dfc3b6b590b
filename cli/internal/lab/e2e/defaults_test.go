package e2e

import (
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
)

// wantPrivate checks that only the owner may use a file, or a directory and all below it.
func wantPrivate(t *testing.T, root string) {
	t.Helper()
	err := filepath.Walk(root, func(path string, info fs.FileInfo, err error) error {
		if err == nil && info.Mode().Perm()&0o077 != 0 {
			t.Errorf("%s has the mode %v", path, info.Mode())
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
}

func TestFilesArePrivate(t *testing.T) {
	defer syscall.Umask(syscall.Umask(0))
	for _, store := range []string{"wal", "bbolt", "pebble"} {
		c := programs.Cluster(t, 1, "--store", store)
		c.Client(t, "put", "k", "v").Want(t, exit.OK, "OK")
		file, restored := filepath.Join(c.Dir, "saved.snap"), filepath.Join(c.Dir, "restored")
		c.Client(t, "cluster", "snapshot", "save", file).Want(t, exit.OK, "")
		c.Node(1).Stop(t)
		check(t, programs.Start(t, c.Dir, "tidelock", "restore", file, "--id", "1", "--cluster", "new",
			"--store", store, "--data", restored), exit.OK, "OK")
		for _, path := range []string{c.Node(1).Dir, file, restored} {
			wantPrivate(t, path)
		}
	}
}

func TestExposedNodeWarnsOnce(t *testing.T) {
	certs := makeCertificates(t)
	encrypted := "--api-listen :0 " + strings.Join(tlsFlags("api.tls", certs, "node-1"), " ")
	for flags, want := range map[string]int{
		"--api-listen 127.0.0.1:0":                      0,
		"--api-listen :0 --api.http.listen :0":          1,
		"--api-listen 127.0.0.1:0 --api.http.listen :0": 1,
		"--api-listen :0 --insecure":                    0,
		encrypted:                                       1,
		encrypted + " --api.tls.mode mutual":            0,
	} {
		p := programs.Start(t, t.TempDir(), "raft-node",
			strings.Fields("--id 1 --listen 127.0.0.1:0 "+flags)...)
		p.WaitFor(t, "node is running")
		if got := strings.Count(p.Output(), "no access control"); got != want {
			t.Errorf("%s: got %d warnings, want %d", flags, got, want)
		}
		p.Kill(t)
	}
}

func TestJoiningNodeWarnsOnlyOfAnOpenCluster(t *testing.T) {
	const warning = "no access control"
	for _, isOpen := range []bool{true, false} {
		c := programs.Cluster(t, 1)
		address := fmt.Sprintf("127.0.0.1:%d", FreePorts(t, 1)[0])
		var login []string
		if !isOpen {
			c.Client(t, "user", "add", "root", "--role", "admin", "--no-password").Want(t, exit.OK, "")
			token := c.Client(t, "token", "create", "root").Out
			login = []string{"--token-file", filepath.Join(c.Dir, "token")}
			if err := os.WriteFile(login[1], []byte(token), 0o600); err != nil {
				t.Fatal(err)
			}
			c.Client(t, "access", "enable").Want(t, exit.OK, "")
		}
		p := programs.Start(t, t.TempDir(), "raft-node", "--id", "2", "--listen", address,
			"--api-listen", ":0", "--join", "1="+c.Node(1).Addr)
		p.WaitFor(t, "node is running")
		if strings.Contains(p.Output(), warning) {
			t.Errorf("got a warning before the node has joined: %s", p.Output())
		}
		c.Client(t, append([]string{"cluster", "add", "2", address}, login...)...).Want(t, exit.OK, "")
		if isOpen {
			p.WaitFor(t, warning)
			continue
		}
		Eventually(t, "two voters", func() bool {
			o := c.Client(t, append([]string{"cluster", "status"}, login...)...)
			return strings.HasPrefix(o.Out, "2 voters")
		})
		p.Stop(t)
		if strings.Contains(p.Output(), warning) {
			t.Errorf("got a warning although access control is on: %s", p.Output())
		}
	}
}
