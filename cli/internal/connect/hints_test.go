package connect

import (
	"crypto/tls"
	"io"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/urfave/cli/v2"

	"github.com/tidelock-raft/tidelock/cli/internal/program"
	"github.com/tidelock-raft/tidelock/transport/secure/securetest"
)

// handshaken is a connection after a handshake of TLS.
type handshaken struct {
	net.Conn
	state tls.ConnectionState
}

func (h handshaken) ConnectionState() tls.ConnectionState { return h.state }

func TestAdvisedEndpointsKeepTheTLSOfTheFileOrContext(t *testing.T) {
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	dir := t.TempDir()
	authority, err := securetest.New(dir)
	check(err)
	shared, err := authority.Shared("db")
	check(err)
	pair, err := shared.KeyPair()
	check(err)
	var conn handshaken
	conn.state.PeerCertificates = append(conn.state.PeerCertificates, pair.Leaf)
	node, contexts := filepath.Join(dir, "node.ini"), filepath.Join(dir, "contexts.json")
	text := "discover = db\n[api.tls]\ncert = " + shared.Cert + "\nca = " + shared.CA
	check(os.WriteFile(node, []byte(text), 0o600))
	check(Contexts{"prod", map[string]Context{"prod": {Endpoints: "db:8101", CA: shared.CA}}}.
		Write(contexts))
	for files, want := range map[program.Files]string{
		{Node: node}: "--tls.ca=" + shared.CA, {Contexts: contexts}: "--context=prod",
	} {
		s := program.Streams{Out: io.Discard, Err: io.Discard, Files: files}
		var a advice
		command := &cli.Command{Flags: Flags(), Action: Action(Env{Streams: s}, 0, 0,
			func(_ *cli.Context, o Options) error { a = o.advice; return nil })}
		program.Run(t.Context(), s, command, []string{"prog"})
		a.certificate.add(conn, "db:8101", []string{"db:8101"})
		named := want + " --tls.name=db"
		for address, want := range map[string]string{"db@10.0.0.1:8101": want, "h5:8101": named} {
			if got := strings.Join(a.flagsFor([]string{address}), " "); got != want {
				t.Errorf("%s: got %s, want %s", address, got, want)
			}
		}
		if got := LocalNodeFlags(files); got != " "+named {
			t.Errorf("local node: got %s, want %s", got, named)
		}
	}
}
