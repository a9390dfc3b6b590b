package client_test

import (
	"bytes"
	"context"
	"fmt"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
	"github.com/tidelock-raft/tidelock/transport/client"
)

func TestProvisioningIsRepeatedUnchanged(t *testing.T) {
	type replies = []*core.Reply
	provision := func(ctx context.Context, c *client.Client) (bool, error) {
		_, isCreated, err := c.ProvisionMachine(ctx, client.NewMachine{Name: "shop", Like: "template"})
		return isCreated, err
	}
	deprovision := func(ctx context.Context, c *client.Client) (bool, error) {
		return c.DeprovisionMachine(ctx, "shop")
	}
	lost, changed, unchanged := &core.Reply{Err: core.ErrUnknownOutcome},
		valued([]byte(`{"changed":true}`)), valued([]byte(`{}`))
	for _, test := range []struct {
		do func(context.Context, *client.Client) (bool, error)
		replies
		sends, want string
	}{
		{provision, replies{lost, changed}, `"key":"`, "true <nil>"},
		{provision, replies{lost}, `"key":"`, "outcome unknown"},
		{deprovision, replies{lost, unchanged}, `"group":7`, "true <nil>"},
		{deprovision, replies{unchanged}, `"group":7`, "false <nil>"},
	} {
		hosts(t, []core.HistoryID{5}, func(t *testing.T, all []*host, c *client.Client) {
			var sent [][]byte
			all[0].set(func(r core.Request) *core.Reply {
				if string(r.Data) == `{"verb":"list","name":"shop"}` {
					return valued(directory.Encode(shopIn(7, directory.Ready, 1)))
				}
				sent = append(sent, bytes.Clone(r.Data))
				if !bytes.Equal(r.Data, sent[0]) || !strings.Contains(string(r.Data), test.sends) {
					t.Errorf("got the requests %s, want equal ones with %s", sent, test.sends)
				}
				return test.replies[min(len(sent), len(test.replies))-1]
			})
			if got := fmt.Sprint(test.do(t.Context(), c)); !strings.Contains(got, test.want) {
				t.Errorf("got %s, want %s", got, test.want)
			}
		})
	}
}
