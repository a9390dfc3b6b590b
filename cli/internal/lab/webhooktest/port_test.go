package webhooktest

import (
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	_ "github.com/tidelock-raft/tidelock/plugins/minimal"
	"github.com/tidelock-raft/tidelock/plugins/server"
)

func TestPortAcceptsWhatTheLibrariesSign(t *testing.T) {
	for scheme, sign := range senders {
		t.Run(scheme, func(t *testing.T) {
			r := startReceiver(t, scheme)
			for _, secrets := range [][]string{
				{oldSecret}, {newSecret}, {wrongSecret, newSecret}, {oldSecret, wrongSecret},
			} {
				d := r.next(0)
				r.want(applied, fmt.Sprint("signed with ", secrets), d.body, sign(t, d, secrets...))
			}
			for _, age := range []time.Duration{4 * time.Minute, -4 * time.Minute} {
				d := r.next(age)
				r.want(applied, fmt.Sprint("at the age ", age), d.body, sign(t, d, newSecret))
			}
		})
	}
}

func TestRepetitionIsNotApplied(t *testing.T) {
	for scheme, sign := range senders {
		t.Run(scheme, func(t *testing.T) {
			r := startReceiver(t, scheme)
			d := r.next(time.Minute)
			r.want(applied, "first", d.body, sign(t, d, oldSecret))
			r.want(repeated, "the same bytes", d.body, sign(t, d, oldSecret))
			d.at, d.body = time.Now(), d.body+" "
			r.want(repeated, "the same id, signed again", d.body, sign(t, d, newSecret))
		})
	}
}

func TestAlteredOrLateDeliveryIsRefused(t *testing.T) {
	for scheme, sign := range senders {
		t.Run(scheme, func(t *testing.T) {
			r := startReceiver(t, scheme)
			d := r.next(0)
			h := sign(t, d, newSecret)
			r.want(forged, "another amount", strings.Replace(d.body, "100", "900", 1), h)
			r.want(forged, "without the last newline", strings.TrimSpace(d.body), h)
			r.want(forged, "another id", strings.Replace(d.body, d.id, "evt_0", 1),
				replaced(h, d.id, "evt_0"))
			if scheme == "standard" {
				r.want(forged, "another id in the header", d.body, replaced(h, d.id, "evt_0"))
			}
			r.want(forged, "another secret", d.body, sign(t, d, wrongSecret))
			for _, age := range []time.Duration{6 * time.Minute, -6 * time.Minute} {
				old := delivery{id: d.id, body: d.body, at: d.at.Add(-age)}
				h := sign(t, old, newSecret)
				r.want(late, fmt.Sprint("at the age ", age), d.body, h)
				r.want(forged, "a new timestamp", d.body, replaced(h, seconds(old.at), seconds(d.at)))
			}
			r.want(applied, "unchanged, after the refusals", d.body, h)
		})
	}
}

// The beginnings of the status and the body of a response.
const (
	applied  = "204 "
	repeated = "200 "
	forged   = `401 {"code":"bad_signature","message":"the signature does not match`
	late     = `401 {"code":"bad_signature","message":"the timestamp is more than 5 minutes`
)

// receiver is a node with a webhook that has oldSecret and newSecret.
type receiver struct {
	t          *testing.T
	node       *server.Node
	deliveries int
	bodies     string // of the deliveries that the script must have received
}

func startReceiver(t *testing.T, scheme string) *receiver {
	secrets := filepath.Join(t.TempDir(), "secrets")
	check(t, os.WriteFile(secrets, []byte(oldSecret+"\n"+newSecret+"\n"), 0o600))
	node, err := server.Start(t.Context(), server.Config{
		ID: 1, Dir: t.TempDir(), Listen: "127.0.0.1:0", APIListen: "127.0.0.1:0",
		Tick: time.Millisecond, Heartbeat: 5 * time.Millisecond, Election: 20 * time.Millisecond,
		Store:    server.Plugin{Options: map[string]string{"segment": "64KiB"}},
		Machine:  server.Plugin{Options: map[string]string{"script": "testdata/received.lua"}},
		Routes:   server.Routes{Listen: "127.0.0.1:0", Rate: server.RouteRate{Host: -1}},
		Webhooks: map[string]server.Webhook{"sender": {Scheme: scheme, SecretFile: secrets}},
	})
	check(t, err)
	t.Cleanup(func() { check(t, node.Close()) })
	_, err = node.Query(t.Context(), "all") // waits for the election
	check(t, err)
	return &receiver{t: t, node: node}
}

// next returns a delivery with a new id. Encoding its JSON again would change its bytes.
func (r *receiver) next(age time.Duration) delivery {
	r.deliveries++
	id := fmt.Sprint("evt_", r.deliveries)
	return delivery{id: id, at: time.Now().Add(-age), body: fmt.Sprintf(
		"{\n  \"data\": {\"id\": \"pi_1\", \"amount\": 100, \"to\": \"Zoë\"},\n  \"id\": %q\n}\n", id)}
}

// want sends a request, and checks the response and all that the script has received.
func (r *receiver) want(want, name, body string, h http.Header) {
	t := r.t
	t.Helper()
	request, err := http.NewRequestWithContext(t.Context(), http.MethodPost,
		"http://"+r.node.RoutesAddr()+"/hook", strings.NewReader(body))
	check(t, err)
	request.Header, request.Close = h, true
	response, err := http.DefaultClient.Do(request)
	check(t, err)
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	check(t, err)
	if got := fmt.Sprintf("%d %s", response.StatusCode, text); !strings.HasPrefix(got, want) {
		t.Fatalf("%s: got %s, want %s", name, got, want)
	}
	if want == applied {
		r.bodies += body
	}
	got, err := r.node.Query(t.Context(), "all")
	check(t, err)
	if got != r.bodies {
		t.Fatalf("%s: the script has received %q, want %q", name, got, r.bodies)
	}
}

// replaced returns the headers with another text in their values.
func replaced(h http.Header, from, to string) http.Header {
	changed := http.Header{}
	for name := range h {
		changed.Set(name, strings.Replace(h.Get(name), from, to, 1))
	}
	return changed
}

func seconds(at time.Time) string { return strconv.FormatInt(at.Unix(), 10) }

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
