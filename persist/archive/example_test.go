//go:build !quick

package archive_test

import (
	"context"
	"fmt"
	"log"
	"os"
	"path/filepath"
	"time"

	"github.com/tidelock-raft/tidelock/persist/archive"
	_ "github.com/tidelock-raft/tidelock/plugins/minimal"
	"github.com/tidelock-raft/tidelock/plugins/server"
)

// This runs a node with scheduled backups, and waits for the first one.
func ExampleSchedule() {
	dir, err := os.MkdirTemp("", "")
	if err != nil {
		log.Fatal(err)
	}
	defer os.RemoveAll(dir)
	ctx := context.Background()
	bucket := archive.Dir(filepath.Join(dir, "backups"))
	node, err := server.Start(ctx, server.Config{
		ID: 1, Dir: filepath.Join(dir, "data"), Listen: "127.0.0.1:0", APIListen: "127.0.0.1:0",
		Backup: &archive.Schedule{Bucket: bucket, Every: time.Second, Keep: 24},
	})
	if err != nil {
		log.Fatal(err)
	}
	defer node.Close()

	for range time.Tick(50 * time.Millisecond) {
		backups, err := archive.List(ctx, bucket)
		if err != nil {
			log.Fatal(err)
		}
		if n := len(backups); n > 0 && backups[n-1].Verified {
			fmt.Println("verified a", filepath.Ext(backups[n-1].Name), "file")
			break
		}
	}
	// Output: verified a .snap file
}
