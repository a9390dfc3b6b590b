package server

import (
	"context"
	"errors"
	"path/filepath"
	"testing"

	"github.com/tidelock-raft/tidelock/persist/archive"
)

func TestNameOfAClusterMustLeadToItsNode(t *testing.T) {
	hosts := map[string][]string{
		"db.example": {"10.0.0.1", "10.0.0.2"}, "one": {"10.0.0.1"}, "pod.staging.svc": {"10.0.0.1"},
	}
	resolve := func(_ context.Context, host string) ([]string, error) {
		if hosts[host] == nil {
			return nil, errors.New("no such host")
		}
		return hosts[host], nil
	}
	for _, c := range []struct {
		names           []string
		advertise, want string
	}{
		{nil, "10.0.0.1:9001", "cluster c"},
		{[]string{"db.example:9000"}, "10.0.0.2:9001", "discover db.example:9000"},
		{[]string{"db.example:9000"}, "one:9001", "discover db.example:9000"},
		{[]string{"db.example:9000"}, "10.0.9.1:9001", ""},
		{[]string{"db.example:9100"}, "10.0.0.1:9001", ""},
		{[]string{"one:9000"}, "pod.staging.svc:9001", "discover one:9000 in staging.svc"},
		{[]string{"db.example:9000"}, "pod.staging.svc:9001", "discover db.example:9000"},
		{[]string{"unknown:9000"}, "10.0.0.1:9001", ""},
		{[]string{"one:9000", "DB.example.:9000"}, "10.0.0.1:9001", "discover db.example:9000,one:9000"},
	} {
		config := Config{Cluster: "c", Advertise: c.advertise}
		config.Discovery = Discovery{Names: c.names, Listen: ":9000", Resolve: resolve}
		if got := config.provenName(t.Context(), false); got != c.want {
			t.Errorf("%v at %s: got %q, want %q", c.names, c.advertise, got, c.want)
		}
		if config.provenName(t.Context(), true) == "" {
			t.Errorf("%v at %s: a node that has found itself has no name", c.names, c.advertise)
		}
	}
}

func TestInitRefusesALocationWithBackups(t *testing.T) {
	c, dir := discoveringConfigs(t, 1)[0], t.TempDir()
	c.Backup = &archive.Schedule{Bucket: archive.Dir(dir)}
	if err := c.checkNoBackups(t.Context()); err != nil {
		t.Fatal(err)
	}
	const name = "20300131T120000.000Z-0000000000000001-node1.snap"
	write(t, filepath.Join(dir, name), "state")
	write(t, filepath.Join(dir, name+".sha256"), "sum")
	if _, err := Init(t.Context(), c); !errors.Is(err, ErrClusterExists) || !hasText(err, "restore") {
		t.Errorf("got %v, want the advice to restore", err)
	}
}
