package nodedir

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/persist/vfs"
)

const goldenReplicas = `{"crc64":"1f0e3f153bb5a081",` +
	`"format":1,"replicas":[{"group":7,"name":"bank","history":` +
	`{"history":"0000000000000001","continues":"0000000000000002","from":3},` +
	`"disk":"0000000000000004","epoch":5}]}` + "\n"

func TestReplicasAreReadAsWritten(t *testing.T) {
	dir := t.TempDir()
	if _, err := ReadReplicas(vfs.OS(), dir); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("without a file: got %v", err)
	}
	want := []Replica{{
		Group: 7, Name: "bank", History: core.History{ID: 1, After: 2, From: 3}, Disk: 4, Epoch: 5,
	}}
	if err := (Replicas{Replicas: want}).Write(vfs.OS(), dir); err != nil {
		t.Fatal(err)
	}
	if got, _ := os.ReadFile(filepath.Join(dir, ReplicasName)); string(got) != goldenReplicas {
		t.Errorf("got %s, want %s", got, goldenReplicas)
	}
	if got, err := ReadReplicas(vfs.OS(), dir); err != nil || !slices.Equal(got.Replicas, want) {
		t.Errorf("got %v, %v, want %v", got, err, want)
	}
}

func TestDamagedReplicasAreRefused(t *testing.T) {
	const rest = `"name":"a","history":{"history":"01"},"disk":"01"}`
	dir := t.TempDir()
	for content, isCorrupt := range map[string]bool{
		goldenReplicas[:40]: true, `{"format":2}`: false,
		`{"format":1,"replicas":[{"group":7}]}`:                                     true,
		`{"format":1,"replicas":[{"group":1,` + rest + `]}`:                         true,
		`{"format":1,"replicas":[{"group":7,` + rest + `,{"group":7,` + rest + `]}`: true,
	} {
		if err := os.WriteFile(filepath.Join(dir, ReplicasName), []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
		_, err := ReadReplicas(vfs.OS(), dir)
		if err == nil || errors.Is(err, core.ErrCorrupt) != isCorrupt {
			t.Errorf("%s: got %v", content, err)
		}
	}
}

func TestIdentityWithReplicasHasAnotherFormat(t *testing.T) {
	dir := t.TempDir()
	if err := NewIdentity(1, "c", "wal").WithReplicas().Write(vfs.OS(), dir); err != nil {
		t.Fatal(err)
	}
	if got, err := ReadIdentity(vfs.OS(), dir); err != nil || got.Format != 2 {
		t.Errorf("got format %d, %v, want 2", got.Format, err)
	}
}
