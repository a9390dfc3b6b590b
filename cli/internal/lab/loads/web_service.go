package loads

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"sync/atomic"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/lab/rules"
	"github.com/tidelock-raft/tidelock/cli/internal/lab/whole"
	"github.com/tidelock-raft/tidelock/plugins/server"
)

// notifierAddr is where the service of the load browsers listens.
const notifierAddr = rules.ServiceIP + ":7077"

// notifier is a service whose calls always fail, with texts that have its address.
type notifier struct{ fault atomic.Value }

// draw changes the way in which calls fail.
func (n *notifier) draw(w *whole.World) {
	n.fault.Store(whole.Pick(w, "refused", "unresolved", "silent", "redirect", "garbage", "not found"))
	w.Note("calls to the service fail: %s", n.fault.Load())
}

func (n *notifier) configure(c *server.Config) {
	dial := c.DialAPI
	whole.AddService(c, rules.ServiceName, server.Service{
		URL: rules.ServiceURL, Timeout: time.Second,
		Dial: func(ctx context.Context, address string) (net.Conn, error) {
			switch host, _, _ := net.SplitHostPort(address); n.fault.Load() {
			case "refused":
				return dial(ctx, rules.ServiceIP+":1")
			case "unresolved":
				return nil, &net.DNSError{Err: "no such host", Name: host, IsNotFound: true}
			}
			return dial(ctx, notifierAddr)
		},
	})
}

// ServeHTTP implements http.Handler.
func (n *notifier) ServeHTTP(to http.ResponseWriter, r *http.Request) {
	_, _ = io.Copy(io.Discard, r.Body) // so that the server notices when the client leaves
	switch n.fault.Load() {
	case "silent":
		<-r.Context().Done()
	case "redirect":
		to.Header().Set("Location", "http://"+r.Host+"/%zz")
		to.WriteHeader(http.StatusFound)
	case "garbage":
		if conn, _, err := http.NewResponseController(to).Hijack(); err == nil {
			fmt.Fprintf(conn, "%s\r\n\r\n", r.Host)
			_ = conn.Close()
		}
	default:
		http.Error(to, "no "+r.URL.Path+" at "+r.Host, http.StatusNotFound)
	}
}
