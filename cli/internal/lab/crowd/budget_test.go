package main

import (
	"io"
	"log/slog"
	"net"
	"os"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/engine"
	"github.com/tidelock-raft/tidelock/plugins"
	_ "github.com/tidelock-raft/tidelock/plugins/standard"
	"github.com/tidelock-raft/tidelock/transport/api/apitest"
)

// suiteClient is a client as the suite of APIs wants it.
type suiteClient struct {
	client
	encode func(core.RequestKind, string) []byte
}

func (c suiteClient) Send(kind core.RequestKind, argument string) error {
	return c.send(c.encode(kind, argument))
}

func (c suiteClient) Receive() (string, error) {
	body, err := c.receive()
	return body.Error, err
}

// TestEveryAPIKeepsToTheBudget runs the suite of APIs here, because it needs these clients.
func TestEveryAPIKeepsToTheBudget(t *testing.T) {
	for _, p := range protocols {
		var shared sync.Map
		encode := func(kind core.RequestKind, argument string) []byte {
			key := [2]any{kind, argument}
			if _, ok := shared.Load(key); !ok {
				name := map[core.RequestKind]string{core.RequestCommand: "call", core.RequestQuery: "query"}
				shared.Store(key, p.encode(call{kind, name[kind], []any{argument}}))
			}
			request, _ := shared.Load(key)
			return request.([]byte)
		}
		t.Run(p.name, func(t *testing.T) {
			apitest.Budget(t, apitest.Subject{
				Open: func(b *core.Budget) (core.Server, error) {
					return plugins.OpenAPI(p.name, plugins.Env{
						Log:     slog.New(slog.DiscardHandler),
						Clients: &plugins.Clients{MaxRequestBytes: engine.MaxCommandBytes, Budget: b},
					}, nil)
				},
				Connect: func(link net.Conn) apitest.Client { return suiteClient{p.connect(link), encode} },
			})
		})
	}
}

func TestUnknownLoadIsAnError(t *testing.T) {
	o := options{apis: "native", loads: "compressed", programs: os.DevNull, out: io.Discard,
		hold: time.Second}
	if err := run(t.Context(), o); err == nil || !strings.Contains(err.Error(), "no such load") {
		t.Errorf("got %v", err)
	}
}
