package txn_test

import (
	"errors"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/plugins/server/servertest"
	"github.com/tidelock-raft/tidelock/scripting"
	_ "github.com/tidelock-raft/tidelock/transport/api/httpapi" // api http
	"github.com/tidelock-raft/tidelock/transport/api/wire"
	"github.com/tidelock-raft/tidelock/transport/client"
)

// cause is a part of the message for a condition that lacks only null or {}.
const cause = "gateways up to 0.5 cannot send"

// post returns the body of the answer to a request.
func post(t *testing.T, c *servertest.Cluster, path, body string) string {
	t.Helper()
	answer, err := http.Post("http://"+strings.Split(c.Endpoints(), ",")[0]+path,
		"application/json", strings.NewReader(body))
	if err != nil {
		t.Fatal(err)
	}
	defer answer.Body.Close()
	text, err := io.ReadAll(answer.Body)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// TestOnlyTheWireRenamesTheConflictOfAStrippedValue: a client that sends exact values has met a
// real change, and must be able to try again.
func TestOnlyTheWireRenamesTheConflictOfAStrippedValue(t *testing.T) {
	c := servertest.Start(t, "")
	post(t, c, "/set", `{"key":"job","value":{"state":"new","error":null}}`)
	for path, body := range map[string]string{
		"/txn":             `{"conditions":[{"key":"job","value":{"state":"new"}}],"writes":[]}`,
		"/v1/commands/cas": `["job",{"state":"new"},1]`,
	} {
		if got := post(t, c, path, body); !strings.Contains(got, `"error":"conflict"`) ||
			!strings.Contains(got, cause) {
			t.Errorf("%s: got %s, want a conflict with its cause", path, got)
		}
	}

	sender, err := client.New(client.Config{
		Endpoints: strings.Split(c.Endpoints(), ","), Timeout: time.Minute,
	})
	if err != nil {
		t.Fatal(err)
	}
	defer sender.Close()
	for state, want := range map[string]string{"new": "old_client", "other": "conflict"} {
		data, _ := scripting.EncodeCall("cas", "job", map[string]any{"state": state}, 1) // it is valid
		_, err = sender.Do(t.Context(), client.Request{Data: data})
		failure, ok := errors.AsType[*core.Failure](err)
		if !ok || failure.Code != "conflict" {
			t.Fatalf("%s: got %v, want a conflict", state, err)
		}
		var reply wire.Reply
		reply.SetResult(core.Reply{Result: core.Result{Failure: failure}})
		if reply.Code != want {
			t.Errorf("%s: got the code %s on the wire, want %s", state, reply.Code, want)
		}
	}
}
