package discovery

import (
	"bufio"
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/persist/nodedir"
	"github.com/tidelock-raft/tidelock/persist/vfs"
	"github.com/tidelock-raft/tidelock/transport/secure"
	"github.com/tidelock-raft/tidelock/transport/secure/securetest"
)

var discard = slog.New(slog.DiscardHandler)

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

// configFor returns the configuration of a node with an empty data path.
func configFor(t *testing.T) Config {
	return Config{
		Network: Network{Timeout: time.Minute}, Listen: "127.0.0.1:0", Cluster: "tidelock",
		Store: "wal", Machine: "lua", Path: t.TempDir(), FS: vfs.OS(), Log: discard,
	}
}

// openAgent opens an agent on a free port, until the test ends.
func openAgent(t *testing.T, c Config) *Agent {
	t.Helper()
	listener := must(net.Listen("tcp", c.Listen))
	c.Network.Listen = func(string, string) (net.Listener, error) { return listener, nil }
	c.Address = listener.Addr().String()
	a := must(Open(c))
	t.Cleanup(func() { check(t, a.Close()) })
	return a
}

func TestPortAdmitsOnlyTheSharedCertificateOfItsAuthority(t *testing.T) {
	own, other := must(securetest.New(t.TempDir())), must(securetest.New(t.TempDir()))
	shared, c := must(own.Shared()), configFor(t)
	c.Network.TLS = must(secure.LoadShared(shared, discard))
	address := openAgent(t, c).config.Address
	for name, files := range map[string]secure.Files{
		"shared": shared, "none": {}, "a client's": must(own.Client("ada")),
		"a gateway's": must(own.Server(1)), "one node's": must(own.Node(1)),
		"another authority's": must(other.Shared()),
	} {
		config := &tls.Config{RootCAs: must(secure.ReadAuthorities(shared.CA))}
		config.ServerName = secure.SharedName
		config.GetClientCertificate = func(*tls.CertificateRequestInfo) (*tls.Certificate, error) {
			if files.Cert == "" {
				return new(tls.Certificate), nil
			}
			return new(must(files.KeyPair())), nil
		}
		client := newClient(Network{Timeout: time.Minute,
			Dial: func(ctx context.Context, address string) (net.Conn, error) {
				return (&tls.Dialer{Config: config}).DialContext(ctx, "tcp", address)
			}})
		err := client.post(t.Context(), address, pathJoin, joinRequest{}, new(joinAnswer))
		if _, isAnswered := errors.AsType[refusal](err); isAnswered != (name == "shared") {
			t.Errorf("%s: got %v", name, err)
		}
		client.close()
	}
	plain := newClient(Network{Timeout: time.Minute})
	isMarked := func(err error) bool {
		_, isTLS := errors.AsType[tlsError](err)
		return isTLS
	}
	if d, err := plain.describe(t.Context(), address, describeRequest{}); !isMarked(err) {
		t.Errorf("without TLS: got %+v, %v", d, err)
	}
	stranger := newClient(Network{
		Timeout: time.Minute, TLS: must(secure.LoadShared(must(other.Shared()), discard)),
	})
	_, err := stranger.describe(t.Context(), address, describeRequest{})
	if !strings.Contains(fmt.Sprint(err), "x509") || !isMarked(err) {
		t.Errorf("a node of another authority: got %v", err)
	}
}

func TestPortRefusesWebPagesAndLongBodies(t *testing.T) {
	url := "http://" + openAgent(t, configFor(t)).config.Address + pathDescribe
	for _, c := range []struct {
		kind, origin, body string
		want               int
	}{
		{contentType, "", "{}", http.StatusOK},
		{"text/plain", "", "{}", http.StatusBadRequest},
		{contentType, "http://example.org", "{}", http.StatusBadRequest},
		{contentType, "", "{", http.StatusBadRequest},
		{contentType, "", strings.Repeat(" ", maxBodyBytes) + "{}", http.StatusBadRequest},
	} {
		request := must(http.NewRequest(http.MethodPost, url, strings.NewReader(c.body)))
		request.Header.Set("Content-Type", c.kind)
		request.Header.Set("Origin", c.origin)
		response := must(http.DefaultClient.Do(request))
		check(t, response.Body.Close())
		if response.StatusCode != c.want {
			t.Errorf("%s from %q, %d bytes: got %s", c.kind, c.origin, len(c.body), response.Status)
		}
	}
}

// answerAs answers the requests on a connection with a description, until the connection ends.
func answerAs(conn net.Conn, d description) {
	body := must(json.Marshal(d))
	for requests := bufio.NewReader(conn); ; {
		request, err := http.ReadRequest(requests)
		if err != nil {
			return
		}
		_, _ = io.Copy(io.Discard, request.Body) // the next read reports an error
		fmt.Fprintf(conn, "HTTP/1.1 200 OK\r\nContent-Length: %d\r\n\r\n%s", len(body), body)
	}
}

func TestClientFollowsANameThatMovesWhileItsFormerHostAnswers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var dials atomic.Uint64 // the name leads to another process at each dial
		client := newClient(Network{
			Timeout: time.Minute,
			Dial: func(context.Context, string) (net.Conn, error) {
				near, far := net.Pipe()
				d := description{Process: dials.Add(1)}
				d.State = "member"
				go answerAs(far, d)
				return near, nil
			},
		})
		defer client.close()
		for began := time.Now(); time.Since(began) < time.Minute; <-time.After(waitPeriod) {
			got := must(client.describe(t.Context(), "node4:9000", describeRequest{})).Process
			if want := 1 + uint64(time.Since(began)/redialPeriod); got != want {
				t.Fatalf("after %v: got process %d, want %d", time.Since(began), got, want)
			}
		}
	})
}

func TestSurveyMergesAddressesAndNamesFailures(t *testing.T) {
	a := openAgent(t, configFor(t))
	web := httptest.NewServer(http.NotFoundHandler())
	defer web.Close()
	client := newClient(Network{
		Timeout: time.Minute,
		Resolve: func(_ context.Context, host string) ([]string, error) {
			return map[string][]string{"db": {"10.0.0.1", "10.0.0.2", "10.0.0.3"}}[host], nil
		},
		Dial: func(_ context.Context, address string) (net.Conn, error) {
			if address == "10.0.0.3:9000" {
				return net.Dial("tcp", web.Listener.Addr().String())
			}
			return net.Dial("tcp", a.config.Address)
		},
	})
	defer client.close()
	s := client.survey(t.Context(), search{names: []string{"db:9000", "x:9000"}, cluster: "tidelock"})
	if len(s.nodes) != 1 || !s.nodes[0].isReachable || len(s.failures) != 2 ||
		s.failures[0].Error != errNoDiscovery.Error() || s.failures[1].Address != "x:9000" {
		t.Errorf("got %+v", s.seen(0))
	}
}

// TestSurveyOutlastsASlowNameServer has lookups that take longer than a survey, and then fail.
func TestSurveyOutlastsASlowNameServer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		began := time.Now()
		client := newClient(Network{
			Timeout: 2 * time.Second,
			Resolve: func(ctx context.Context, _ string) ([]string, error) {
				select {
				case <-time.After(10 * time.Second):
				case <-ctx.Done():
				}
				if ctx.Err() != nil || time.Since(began) > time.Minute {
					return nil, errors.New("no name server answers")
				}
				return []string{"10.0.0.1"}, nil
			},
			Dial: func(context.Context, string) (net.Conn, error) { return nil, errors.New("refused") },
		})
		defer client.close()
		from, _ := InitConfig{Names: []string{"db:9000"}}.search(t.Context(), client)
		for range 4 {
			s := client.survey(t.Context(), from)
			if len(s.failures) != 1 || s.failures[0].Address != "10.0.0.1:9000" {
				t.Errorf("after %v: got %+v", time.Since(began), s.failures)
			}
			<-time.After(time.Minute)
		}
	})
}

func TestMemberIsFoundAtAnAddressThatNoNameHas(t *testing.T) {
	open := func(id core.NodeID, names ...string) *Agent {
		c := configFor(t)
		d := directory{c.Path, nodedir.NewIdentity(id, c.Cluster, c.Store)}
		d.History.ID, c.Names = 7, names
		check(t, d.write(c.FS))
		return openAgent(t, c)
	}
	stayed := open(1)
	moved := open(2, stayed.config.Address)
	moved.survey(t.Context())
	if found := membersIn(stayed.survey(t.Context()), stayed.describe()); found[2] == nil {
		t.Errorf("got %+v", stayed.Status().Seen)
	}
}

// Nodes of different versions exchange these messages.
func TestMessagesKeepTheirJSON(t *testing.T) {
	for text, message := range map[string]any{
		`{"address":"a:9000","state":"member","cluster":"c","node":2,"history":"0000000000000007",` +
			`"addr":"a:9001","api":"a:8101","dir":"/d","zone":"z","learner":true,"leads":true,` +
			`"process":"5","names":["db:9000"],"disk":"0000000000000009","has_data":true,` +
			`"leader":2,"members":[{"id":2,"addr":"a:9001"}],"retired":{"floor":1,"ids":[4]},` +
			`"moved":{"3":"b:9001"},"zones":{"3":"y"},` +
			`"seen":[{"address":"x:9000","error":"e"}]}`: new(description),
		`{"cluster":"c","history":"0000000000000007","machine":"lua","process":"5",` +
			`"address":"a:9000","addr":"a:9001","want":2,"above":1,"zone":"z",` +
			`"learner":true}`: new(joinRequest),
		`{"node":2,"history":{"history":"0000000000000007"},"peers":[{"id":1,"addr":"b:9001"}],` +
			`"forming":true}`: new(joinAnswer),
		`{"history":"0000000000000007","address":"a:9000"}`: new(describeRequest),
		`{"process":"5"}`: new(foundRequest),
	} {
		check(t, json.Unmarshal([]byte(text), message))
		if got := string(must(json.Marshal(message))); got != text {
			t.Errorf("got  %s\nwant %s", got, text)
		}
	}
}

// FuzzDescription checks that no description makes a decision panic.
func FuzzDescription(f *testing.F) {
	f.Add(must(json.Marshal(waitingNodes(2).nodes[0].description)))
	f.Add([]byte(`{"state":"member","cluster":"tidelock","leads":true,"retired":{"ids":[3,1]}}`))
	f.Fuzz(func(t *testing.T, data []byte) {
		s, d := waitingNodes(3), new(description)
		if json.Unmarshal(data, d) != nil {
			return
		}
		s.nodes = append(s.nodes, &node{description: d, via: "d:9000", isReachable: true})
		if _, err := chooseFounder(s, "tidelock"); err == nil && d.HasData {
			t.Error("a cluster is founded beside a node with data")
		}
		chooseLeader(s, s.nodes[0].description)
		isRemovedIn(s, d)
		membersIn(s, d)
	})
}

// recorder is a transport and an inbox that records the addresses of its calls.
type recorder struct {
	core.Transport
	core.Inbox
	calls []string
}

func (r *recorder) Send(to core.Addr, msgs []core.Message) {
	r.calls = append(r.calls, fmt.Sprint(to, "=", len(msgs)))
}

func (r *recorder) Unreachable(to core.Addr) { r.calls = append(r.calls, "!"+string(to)) }

func TestRedirectFollowsTheNodeAndNotItsAddress(t *testing.T) {
	a, r := new(Agent), new(recorder)
	a.redirects.byNode.Store(&map[core.NodeID]redirect{2: {"old", "new"}, 4: {"b", "b"}})
	a.Transport(r).Send("old", []core.Message{{To: 2}, {To: 2}, {To: 3}, {To: 4}})
	a.Inbox(r).Unreachable("new")
	if got := strings.Join(r.calls, " "); got != "new=2 old=1 b=1 !old" {
		t.Errorf("got %s", got)
	}
}

func TestRefusalIsKnownByItsCode(t *testing.T) {
	for sent, want := range map[error]error{
		fmt.Errorf("no: %w", ErrHasData): ErrHasData, fmt.Errorf("no: %w", ErrNotReady): ErrNotReady,
		errors.New(ErrHasData.Error()): nil,
	} {
		refuse := func(context.Context, string, foundRequest) (int, error) { return 0, sent }
		server := httptest.NewServer(handler(new(port), refuse))
		client := newClient(Network{Timeout: time.Minute})
		err := client.post(t.Context(), server.Listener.Addr().String(), pathFound, foundRequest{}, nil)
		if fmt.Sprint(err) != sent.Error() || errors.Unwrap(err) != want {
			t.Errorf("got %q with the cause %v, want %q with %v", err, errors.Unwrap(err), sent, want)
		}
		client.close()
		server.Close()
	}
}
