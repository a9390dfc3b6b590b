package server

import (
	"errors"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/persist/nodedir"
	"github.com/tidelock-raft/tidelock/persist/vfs"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/base/hosts"
)

func TestListenerOnLoopbackBesideRemotePeers(t *testing.T) {
	ips := map[string]string{"db1": "127.0.1.1", "db2": "10.0.0.2", "real": "10.0.0.1"}
	m := hosts.Machine{
		File:    filepath.Join(t.TempDir(), "hosts"),
		Lookup:  func(name string) []net.IP { return []net.IP{net.ParseIP(ips[name])} },
		Own:     func() []net.IP { return []net.IP{net.ParseIP("10.0.0.1")} },
		Answers: func(hostPort string) bool { return hostPort == "10.0.0.1:7" }, // a proxy
	}
	text := "127.0.0.1 localhost # real\n127.0.1.1\tdb1.test DB1\n::1 real\n10.0.0.1 db1 real\n"
	if err := os.WriteFile(m.File, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	const line, proxy = "hosts:2 (127.0.1.1 db1.test DB1)", "unless a proxy"
	for name, c := range map[string]struct {
		Config
		peer, refusal, warning string
	}{
		"bind":            {Config{Bind: "db1"}, "db2:1", line, ""},
		"listen":          {Config{Listen: "db1.test.:5"}, "db2:1", line, ""},
		"join":            {Config{Bind: "db1", Join: true}, "unknown:1", line, ""},
		"advertised name": {Config{Advertise: "db1:9001"}, "db2:1", line, ""},
		"advertised IP":   {Config{Advertise: "10.0.0.1:9001"}, "db2:1", "is loopback", ""},
		"clients":         {Config{Bind: "real", APIListen: "db1:5"}, "db2:1", "", line},
		"real address":    {Config{Bind: "real"}, "db2:1", "", ""},
		"all addresses":   {Config{Bind: "0.0.0.0", Advertise: "db1:9001"}, "db2:1", "", ""},
		"one host":        {Config{Bind: "db1"}, "db1:1", "", ""},
		"one host, by IP": {Config{Bind: "db1"}, "10.0.0.1:1", "", ""},
		"tunnels":         {Config{}, "127.0.0.1:1", "", ""},
		"reverse tunnel":  {Config{}, "db2:1", "", proxy},
		"chosen":          {Config{Bind: "127.0.0.1", Advertise: "db1:9001"}, "db2:1", "", proxy},
		"another port":    {Config{Advertise: "db1:443"}, "db2:1", "", proxy},
		"another host":    {Config{Advertise: "10.0.0.9:9001"}, "db2:1", "", proxy},
		"proxy that runs": {Config{Listen: "db1:7"}, "db2:1", "", proxy},
	} {
		var log strings.Builder
		c.ID, c.Peers = 1, []Peer{{ID: 2, Addr: c.peer}}
		c.Log = slog.New(slog.NewTextHandler(&log, nil))
		config, err := c.complete()
		if err != nil {
			t.Fatal(name, err)
		}
		err = config.checkLoopback(m, config.Members())
		if errors.Is(err, ErrConfig) != (c.refusal != "") ||
			err != nil && !strings.Contains(err.Error(), c.refusal) {
			t.Errorf("%s: got %v, want %q", name, err, c.refusal)
		}
		if got := log.String(); (got == "") != (c.warning == "") || !strings.Contains(got, c.warning) {
			t.Errorf("%s: logged %q, want %q", name, got, c.warning)
		}
	}
}

func TestOutsideFailureIsNoReasonToRefuseAListener(t *testing.T) {
	for name, c := range map[string]struct {
		peer    string
		hasData bool
		ownErr  error
		warning string // empty: the node is refused
	}{
		"a new node without DNS":     {"db2:1", false, nil, ""},
		"a member without DNS":       {"db2:1", true, nil, "unless a proxy"},
		"a member with a wrong bind": {"10.0.0.2:1", true, nil, ""},
		"no list of addresses":       {"10.0.0.2:1", false, errors.New("not supported"), "AF_NETLINK"},
	} {
		var log strings.Builder
		config := must(Config{
			ID: 1, Bind: "db1", Peers: []Peer{{ID: 2, Addr: c.peer}}, Dir: t.TempDir(),
			Log: slog.New(slog.NewTextHandler(&log, nil)),
		}.complete())
		m := hosts.Machine{
			File: filepath.Join(t.TempDir(), "hosts"), Lookup: func(string) []net.IP { return nil },
			Own: func() []net.IP { return nil }, OwnErr: c.ownErr,
		}
		err := os.WriteFile(m.File, []byte("127.0.1.1 db1\n"), 0o600)
		if err == nil && c.hasData {
			err = nodedir.NewIdentity(1, config.Cluster, "wal").Write(vfs.OS(), config.Dir)
		}
		if err != nil {
			t.Fatal(err)
		}
		err = config.checkLoopback(m, config.Members())
		if errors.Is(err, ErrConfig) != (c.warning == "") || !strings.Contains(log.String(), c.warning) {
			t.Errorf("%s: got %v and the log %q, want %q", name, err, &log, c.warning)
		}
	}
}

// A swap of the transport lists all addresses, which moves a client port without TLS to loopback.
func TestSwapThatHidesTheClientPortWarns(t *testing.T) {
	for bind, warns := range map[string]bool{"": true, "0.0.0.0": false, "127.0.0.1": false} {
		var log strings.Builder
		c := Config{
			Bind: bind, Listen: "tcp://0.0.0.0:9101", Advertise: "10.0.0.1", BasePort: 9000,
			Transports: []Plugin{{Name: "tcp"}}, Discovery: Discovery{Names: []string{"10.0.0.2"}},
			Log: slog.New(slog.NewTextHandler(&log, nil)),
		}
		c = must(c.withDiscoveryNames())
		if c.Bind == "" {
			c.Bind, c.isDefaultBind = "127.0.0.1", true
		}
		err := must(c.withAddresses()).checkDiscoverable(hosts.Machine{})
		if err != nil || strings.Contains(log.String(), "add --bind 0.0.0.0") != warns {
			t.Errorf("bind %q: got %v and the log %q", bind, err, &log)
		}
	}
}
