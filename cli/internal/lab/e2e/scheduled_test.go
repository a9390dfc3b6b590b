package e2e

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/johannesboyne/gofakes3"
	"github.com/johannesboyne/gofakes3/backend/s3mem"

	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/core"
)

// awaitBackup waits until all nodes report a backup that began after the call, and stops them. It
// returns the name of such a backup.
func awaitBackup(t *testing.T, c *Cluster) (name string) {
	t.Helper()
	now := time.Now().UnixNano()
	Eventually(t, "a new backup", func() bool {
		var rows []struct{ Status core.NodeStatus }
		_ = json.Unmarshal([]byte(c.Client(t, "status", "--output", "json").Out), &rows)
		for _, row := range rows {
			if row.Status.Backup == nil || row.Status.Backup.Last < now {
				return false
			}
			name = row.Status.Backup.Name
		}
		return len(rows) == len(c.nodes)
	})
	for _, n := range c.nodes {
		n.Kill(t)
	}
	return name
}

// restoreURL runs tidelock restore for a cluster of one node, which it does not start.
func restoreURL(t *testing.T, url string, code exit.Code, text string) *Cluster {
	t.Helper()
	c := programs.newCluster(t, 1)
	n := c.Node(1)
	n.args = append(n.flags(), "--cluster", "restored")
	words := append([]string{"restore", url}, n.args...)
	check(t, programs.Start(t, c.Dir, "tidelock", words...), code, text)
	return c
}

// TestScheduledBackupsInS3 begins without the bucket.
func TestScheduledBackupsInS3(t *testing.T) {
	backend := s3mem.New()
	server := httptest.NewServer(gofakes3.New(backend).Server())
	t.Cleanup(server.Close)
	t.Setenv("AWS_ACCESS_KEY_ID", "key")
	t.Setenv("AWS_SECRET_ACCESS_KEY", "secret")
	t.Setenv("AWS_SESSION_TOKEN", "")
	query := "?every=1s&keep=2&log=off&region=north&endpoint=" + server.URL
	url := "s3://backups/shop" + query

	c := programs.Cluster(t, 3, "--backup", url)
	c.Client(t, "put", "colour", "teal").Want(t, exit.OK, "OK")
	Eventually(t, "cluster why to name the failure", func() bool {
		return strings.Contains(c.Client(t, "cluster", "why", "--output", "json").Out, "backup_fails")
	})
	if err := backend.CreateBucket("backups"); err != nil {
		t.Fatal(err)
	}
	Eventually(t, "a backup by a follower", func() bool {
		leader := c.Leader(t)
		for _, n := range c.nodes {
			if n.ID != leader && strings.Contains(n.Output(), "backup is saved and verified") {
				return true
			}
		}
		return false
	})
	awaitBackup(t, c)

	restoreURL(t, "s3://backups/other"+query, exit.Failed, "has no usable backup")
	restoreURL(t, "s3://backups/shop/none.snap"+query, exit.Failed, "read s3://backups/shop/none.snap")
	restored := restoreURL(t, url, exit.OK, "the newest backup is s3://backups/shop/2")
	restored.Node(1).Restart(t)
	restored.Client(t, "get", "colour").Want(t, exit.OK, "teal")
}

// TestRestoreTellsTheStoreFromDamage cuts and refuses downloads of the archived log.
func TestRestoreTellsTheStoreFromDamage(t *testing.T) {
	backend := s3mem.New()
	if err := backend.CreateBucket("backups"); err != nil {
		t.Fatal(err)
	}
	var cuts atomic.Int64
	var isDenied atomic.Bool
	store := gofakes3.New(backend).Server()
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch {
		case r.Method != http.MethodGet || !strings.HasSuffix(r.URL.Path, ".log"):
		case isDenied.Load():
			w.WriteHeader(http.StatusForbidden)
			return
		case cuts.Add(1) <= 3:
			panic(http.ErrAbortHandler)
		}
		store.ServeHTTP(w, r)
	}))
	server.Config.SetKeepAlivesEnabled(false) // or net/http would repeat a request by itself
	t.Cleanup(server.Close)
	t.Setenv("AWS_ACCESS_KEY_ID", "key")
	t.Setenv("AWS_SECRET_ACCESS_KEY", "secret")
	url := "s3://backups?log=1s&region=north&endpoint=" + server.URL
	c := programs.Cluster(t, 1, "--backup", url)
	Eventually(t, "a backup", func() bool {
		return strings.Contains(c.Node(1).Output(), "backup is saved")
	})
	c.Client(t, "put", "colour", "teal").Want(t, exit.OK, "OK")
	Eventually(t, "the write to be archived", func() bool {
		var rows []struct{ Status core.NodeStatus }
		_ = json.Unmarshal([]byte(c.Client(t, "status", "--output", "json").Out), &rows)
		return len(rows) == 1 && rows[0].Status.Backup.Archive != nil &&
			rows[0].Status.Backup.Archive.Index == rows[0].Status.Groups[0].AppliedIndex
	})
	c.Node(1).Kill(t)

	restored := restoreURL(t, url, exit.OK, "closed without an answer; retrying")
	restored.Node(1).Restart(t)
	restored.Client(t, "get", "colour").Want(t, exit.OK, "teal")
	isDenied.Store(true)
	restoreURL(t, url, exit.Failed, "; repeat the command when it can be read")
}

// TestColdBackupsDoNotStopARestore has all files up to some time in cold storage: at first the list
// of machines and some backups, and then also the whole history of the original cluster.
func TestColdBackupsDoNotStopARestore(t *testing.T) {
	backend := s3mem.New()
	if err := backend.CreateBucket("backups"); err != nil {
		t.Fatal(err)
	}
	var isCold sync.Map // by path
	store := gofakes3.New(backend).Server()
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodPut && !strings.HasSuffix(r.URL.Path, ".log") {
			isCold.Store(r.URL.Path, false)
		}
		if cold, _ := isCold.Load(r.URL.Path); cold == true && r.Method == http.MethodGet {
			http.Error(w, "<Error><Code>InvalidObjectState</Code></Error>", http.StatusForbidden)
			return
		}
		store.ServeHTTP(w, r)
	}))
	t.Cleanup(server.Close)
	t.Setenv("AWS_ACCESS_KEY_ID", "key")
	t.Setenv("AWS_SECRET_ACCESS_KEY", "secret")
	url := "s3://backups?every=1s&log=1s&region=north&endpoint=" + server.URL
	// age stores a word, and makes the files cold that have it first. It stops the node.
	age := func(c *Cluster, word string) {
		c.Client(t, "put", "k", word, "--on-machine", "shop").Want(t, exit.OK, "OK")
		saves := func() int { return strings.Count(c.Node(1).Output(), "/machines/shop/") }
		n := saves()
		Eventually(t, "backups of shop", func() bool { return saves() >= n+2 })
		var older []any
		for path := range isCold.Range {
			older = append(older, path)
		}
		n = saves()
		Eventually(t, "later backups of shop", func() bool { return saves() >= n+2 })
		awaitBackup(t, c)
		for _, path := range older {
			isCold.Store(path, true)
		}
	}
	c := programs.Cluster(t, 1, "--backup", url)
	c.Client(t, "machine", "create", "shop", "--script", "kv").Want(t, exit.OK, "OK")
	for _, word := range []string{"first", "second"} {
		age(c, word)
		c = programs.newCluster(t, 1)
		n := c.Node(1)
		n.args = append(n.flags(), "--cluster", word, "--backup", url)
		words := append([]string{"restore", url, "--old-cluster-gone"}, n.args...)
		check(t, programs.Start(t, c.Dir, "tidelock", words...), exit.OK, "(shop) are not restored yet")
		n.Restart(t)
		c.Client(t, "machine", "restore", "--all", url).Want(t, exit.OK, "OK restored=1")
		c.Client(t, "get", "k", "--on-machine", "shop").Want(t, exit.OK, word)
	}
}

// TestScheduledBackupsInADirectory also starts an empty cluster of the same name, whose backups
// must neither delete nor hide those of the first.
func TestScheduledBackupsInADirectory(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "backups")
	url := "file://" + dir
	c := programs.Cluster(t, 1, "--backup", url+"?every=1s&keep=all")
	c.Client(t, "put", "colour", "teal").Want(t, exit.OK, "OK")
	name := awaitBackup(t, c)
	wantPrivate(t, dir)
	restoreURL(t, url, exit.OK, "OK node=1")

	other := t.TempDir() // two clusters of release 0.9 could save to one URL, and recorded no owner
	awaitBackup(t, programs.Cluster(t, 1, "--backup", "file://"+other+"?every=1s&keep=1"))
	if err := os.RemoveAll(filepath.Join(other, "owner")); err != nil {
		t.Fatal(err)
	}
	if err := os.CopyFS(dir, os.DirFS(other)); err != nil {
		t.Fatal(err)
	}
	restoreURL(t, url, exit.Usage, "has backups of 2 clusters")
	restored := restoreURL(t, url+"/"+name, exit.OK, "OK node=1")
	restored.Node(1).Restart(t)
	restored.Client(t, "get", "colour").Want(t, exit.OK, "teal")

	// Only a running node needs the credentials for its backups.
	for _, name := range []string{
		"AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY", "AWS_WEB_IDENTITY_TOKEN_FILE",
		"AWS_CONTAINER_CREDENTIALS_RELATIVE_URI", "AWS_CONTAINER_CREDENTIALS_FULL_URI",
	} {
		t.Setenv(name, "")
	}
	t.Setenv("AWS_EC2_METADATA_DISABLED", "true") // no role is looked for
	t.Setenv("RAFT_BACKUP", "s3://backups?endpoint=http://127.0.0.1:1")
	restoreURL(t, url+"/"+name, exit.OK, "OK node=1")
	check(t, restored.Node(1).Launch(t), exit.Usage, "--backup: s3 needs credentials")

	if err := os.Truncate(filepath.Join(dir, name), 100); err != nil {
		t.Fatal(err)
	}
	restoreURL(t, url+"/"+name, exit.Of(core.ErrCorrupt), "ends too early")
}
