package client_test

import (
	"errors"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/transport/api/wire"
	"github.com/tidelock-raft/tidelock/transport/client"
)

func wantTooOld(t *testing.T, err error) {
	t.Helper()
	if !errors.Is(err, client.ErrUnavailable) || !errors.Is(err, client.ErrRefused) ||
		errors.Is(err, core.ErrUnknownOutcome) || !strings.Contains(err.Error(), "0.10 or later") {
		t.Errorf("got %v, want a refusal that names the release", err)
	}
}

func TestRefusedVersionNamesTheOldestRelease(t *testing.T) {
	refusal := wire.Welcome{Version: 1, Refusal: wire.RefusedVersion}.Append(nil)
	address := scripted(t, refusal, func(net.Conn) {})
	for _, machine := range []string{"", "shop"} {
		c := open(t, client.Config{Endpoints: []string{address}, Machine: machine})
		_, err := c.Status(t.Context(), address)
		wantTooOld(t, err)
	}
}

// originOf09 is the origin that a node or gateway of 0.9 sends.
var originOf09 = wire.Origin{Slots: true}

func TestNodeOf09IsAskedOnlyForItsStatus(t *testing.T) {
	hi := originOf09.Append(welcome.Append(nil))
	address := scripted(t, hi, func(link net.Conn) {
		frames := wire.NewReader(link, 1000)
		for payload, err := frames.Next(); err == nil; payload, err = frames.Next() {
			var r wire.Request
			if err := r.Decode(payload); err != nil || r.Op != wire.OpStatus {
				t.Errorf("got the request %+v, %v", r, err)
			}
			reply := wire.Reply{ID: r.ID, Value: []byte(`{"node":1}`)}
			_, _ = link.Write(reply.AppendFrame(nil))
		}
	})
	c := open(t, client.Config{Endpoints: []string{address}, Timeout: time.Hour})
	if s, err := c.Status(t.Context(), address); err != nil || s.Node != 1 {
		t.Errorf("got the status %+v, %v", s, err)
	}
	for _, r := range []client.Request{put("x"), get("x")} {
		_, err := c.Do(t.Context(), r)
		wantTooOld(t, err)
		done := make(chan error, 1)
		c.Go(t.Context(), r, func(_ client.Reply, err error) { done <- err })
		wantTooOld(t, <-done)
	}
}

func TestNodeOf09IsPassedOver(t *testing.T) {
	serve := func(o wire.Origin) string {
		return scripted(t, o.Append(welcome.Append(nil)), func(link net.Conn) {
			frames := wire.NewReader(link, 1000)
			for payload, err := frames.Next(); err == nil; payload, err = frames.Next() {
				var r wire.Request
				if err := r.Decode(payload); err != nil || o == originOf09 {
					t.Errorf("got the request %+v, %v", r, err)
				}
				_, _ = link.Write((&wire.Reply{ID: r.ID}).AppendFrame(nil))
			}
		})
	}
	old, present := originOf09, wire.Origin{MaxToken: core.MaxJWTLength}
	for range 20 { // a client begins at a random endpoint
		c := open(t, client.Config{Endpoints: []string{serve(old), serve(old), serve(present)}})
		if _, err := c.Do(t.Context(), get("x")); err != nil {
			t.Fatal(err)
		}
	}
}

// TestNodeGetsNoTokenThatItCannotDecode for which it would close the connection.
func TestNodeGetsNoTokenThatItCannotDecode(t *testing.T) {
	hi := wire.Origin{MaxToken: 8192}.Append(welcome.Append(nil))
	address := scripted(t, hi, func(link net.Conn) {
		frames := wire.NewReader(link, 1<<20)
		for payload, err := frames.Next(); err == nil; payload, err = frames.Next() {
			var r wire.Request
			_ = r.Decode(payload)
			from, _ := wire.DecodeCredentials(r.Credentials, "")
			_, _ = link.Write((&wire.Reply{ID: r.ID, Value: []byte(from.Token)}).AppendFrame(nil))
		}
	})
	c, r := open(t, client.Config{Endpoints: []string{address}}), get("x")
	longest := "a.b." + strings.Repeat("c", 8192-4)
	for token, want := range map[string]string{longest: longest, longest + "c": "too-long:8193:8192"} {
		r.Credentials = &core.Credentials{Token: token}
		if reply, err := c.Do(t.Context(), r); err != nil || string(reply.Value) != want {
			t.Errorf("%d bytes: got %.20q, %v", len(token), reply.Value, err)
		}
	}
}
