package server

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/access"
	"github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/transport/api"
	"github.com/tidelock-raft/tidelock/transport/api/gateway"
	"github.com/tidelock-raft/tidelock/transport/client"
)

func TestWrongPasswordsAtAGatewayHurtOnlyTheirSender(t *testing.T) {
	n := startGuarded(t)
	g := must(gateway.New(client.Config{
		Endpoints: []string{n.Addr()}, TLS: n.clientTLS(""), AttemptTimeout: time.Minute,
	}))
	defer g.Close()
	// try sends a password in each of the ways that APIs have.
	try := func(host any, user, password string) error {
		ctx := core.WithCredentials(t.Context(),
			&core.Credentials{User: user, Password: password, Address: fmt.Sprint(host, ":1")})
		_, read := api.Do(ctx, g, core.Request{
			Group: core.DefaultGroup, Kind: core.RequestQuery, Level: core.Stale,
			Data: must(scripting.EncodeCall("get", "k")),
		})
		_, status := g.StatusFor(ctx)
		_, described := g.DescribeFor(ctx)
		return errors.Join(read, status, described, g.Authorize(ctx, access.Operation("status")))
	}
	var last error
	for i := range 80 {
		if last = try("guesser", "read", fmt.Sprint(i)); i == 0 && !core.IsDenied(last) {
			t.Errorf("the first guess: got %v", last)
		}
	}
	if !errors.Is(last, access.ErrQuota) {
		t.Errorf("the last guess: got %v", last)
	}
	if err := try("owner", "read", "of read"); err != nil {
		t.Errorf("a first login after the guesses of one host: %v", err)
	}
	for i := range 80 {
		_ = try(i, "read", fmt.Sprint("guess ", i))
	}
	if err := try("owner", "read", "of read"); err != nil {
		t.Errorf("a later request after the guesses of many hosts: %v", err)
	}

	if err := try("owner", "write", "next"); !core.IsDenied(err) {
		t.Errorf("a password that is not set yet: got %v", err)
	}
	n.change(access.Change{
		Op: access.SetPassword, User: "write", Password: must(access.NewPassword("next", 1)),
	})
	if err := try("owner", "write", "next"); err != nil {
		t.Errorf("a new password: %v", err)
	}
}
