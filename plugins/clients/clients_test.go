package clients_test

import (
	"context"
	"io"
	"log/slog"
	"net"
	"net/http"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/plugins"
	"github.com/tidelock-raft/tidelock/plugins/clients"
	_ "github.com/tidelock-raft/tidelock/plugins/standard"
	"github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/transport/api/apitest"
	"github.com/tidelock-raft/tidelock/transport/client"
)

func serve(t *testing.T, apis ...clients.API) *clients.Server {
	t.Helper()
	m, err := scripting.New(scripting.Default(), scripting.Config{Readers: 1})
	if err != nil {
		t.Fatal(err)
	}
	s, err := clients.Serve(clients.Config{
		Listen: "127.0.0.1:0", APIs: apis, Env: plugins.Env{Log: slog.New(slog.DiscardHandler)},
	}, apitest.NewNode(m))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := s.Close(); err != nil {
			t.Error(err)
		}
		_ = m.Close()
	})
	return s
}

func get(t *testing.T, address string) string {
	t.Helper()
	response, err := http.Get("http://" + address + "/get?key=k")
	if err != nil {
		return err.Error()
	}
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// TestAPIsShareAPort writes by the native protocol and reads by HTTP.
func TestAPIsShareAPort(t *testing.T) {
	s := serve(t)
	c, err := client.New(client.Config{Endpoints: []string{s.Addr()}, NoSession: true})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	data, err := scripting.EncodeCall("put", "k", "v")
	if err != nil {
		t.Fatal(err)
	}
	_, err = c.Do(context.Background(), client.Request{Kind: core.RequestCommand, Data: data})
	if err != nil {
		t.Fatal(err)
	}
	if got := get(t, s.Addr()); got != `{"value":"v","index":1}`+"\n" {
		t.Errorf("got %s", got)
	}
}

func TestAPIMayHaveAnAddressOfItsOwn(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	own := l.Addr().String()
	_ = l.Close()
	s := serve(t, clients.API{Name: "native"},
		clients.API{Name: "http", Options: map[string]string{"listen": own}})
	if got := get(t, own); !strings.HasPrefix(got, `{"value":null`) {
		t.Errorf("at its own address: got %s", got)
	}
	if got := get(t, s.Addr()); !strings.Contains(got, "malformed HTTP") {
		t.Errorf("at the shared address: got %s", got)
	}
}

func TestWrongChoiceIsRefused(t *testing.T) {
	for _, api := range []clients.API{{Name: "none"}, {Name: "http", Options: map[string]string{
		"colour": "red"}}, {Name: "http", Options: map[string]string{"listen": "nowhere"}}} {
		_, err := clients.Serve(clients.Config{Listen: "127.0.0.1:0", APIs: []clients.API{api}},
			apitest.NewNode(nil))
		if err == nil {
			t.Errorf("%v was served", api)
		}
	}
}

// TestDefaultOfConnectionsIsThatOfANode is about a gateway, which names no limit.
func TestDefaultOfConnectionsIsThatOfANode(t *testing.T) {
	want := min(16_384, clients.MaxFiles()-clients.MaxFiles()/4)
	if _, got := serve(t).Connections(); got != want {
		t.Errorf("got a limit of %d, want %d", got, want)
	}
}
