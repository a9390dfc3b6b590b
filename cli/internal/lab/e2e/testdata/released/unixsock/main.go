// Command unixsock is tidelock with a transport over Unix sockets. Its nodes can run on data that
// has fixed addresses, whatever else listens there.
package main

import (
	"context"
	"net"
	"os"
	"path/filepath"
	"strings"

	"github.com/tidelock-raft/tidelock/cli"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/plugins"
	_ "github.com/tidelock-raft/tidelock/plugins/standard"
	"github.com/tidelock-raft/tidelock/transport/link"
	"github.com/tidelock-raft/tidelock/transport/tcp"
)

func init() { plugins.RegisterTransport("unixsock", link.Plugin(open)) }

func main() { cli.Main() }

// path is the socket that stands for an address host:port.
func path(addr string) string {
	return filepath.Join(os.TempDir(), "tidelock-"+strings.ReplaceAll(addr, ":", "-")+".sock")
}

// open listens on a socket and dials others.
func open(c link.Config, inbox core.Inbox) (*link.Transport, error) {
	_ = os.Remove(path(c.Listen))
	l, err := net.Listen("unix", path(c.Listen))
	if err != nil {
		return nil, err
	}
	c.Listener = l
	c.Dial = func(ctx context.Context, addr string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, "unix", path(addr))
	}
	return tcp.Open(c, inbox)
}
