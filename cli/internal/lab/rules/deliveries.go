package rules

import (
	"context"
	_ "embed"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"net/http"
	"strings"
	"time"

	"github.com/tidelock-raft/tidelock/core"
)

//go:embed deliveries.lua
var deliveriesScript string

// DeliveriesScript returns a version of the script that Deliveries needs.
func DeliveriesScript(version int) string {
	return strings.Replace(deliveriesScript, "VERSION = 1", fmt.Sprint("VERSION = ", version), 1)
}

// deliveryPause is the mean time between two posts of a client.
const deliveryPause = time.Second

// Deliveries is a workload of providers who send webhooks, and of other clients of routes. The
// clocks have to be exact. One goroutine calls its methods.
type Deliveries struct {
	*Workload
	host   string          // the name under which the nodes serve the machine
	seen   DeliveryHistory // guarded by Workload.mu
	newest string          // the last mark that was acknowledged; guarded by Workload.mu
}

// StartDeliveries starts the clients of a machine with DeliveriesScript(1), and an operator who
// pushes later versions. The nodes have to serve its routes at HostOf(machine). level is the
// feature level that the cluster has now.
func StartDeliveries(c Config, t Truth, machine string, level core.FeatureLevel) *Deliveries {
	w := &Deliveries{Workload: newWorkload(c, t), host: HostOf(machine)}
	w.seen.FirstLevel = level
	w.setMachine(machine)
	w.startAll(w.provide, w.provide, w.post, w.repeat, w.guess, w.read, w.pushVersions)
	return w
}

// Finish is Workload.Finish.
func (w *Deliveries) Finish() *DeliveryHistory {
	time.Sleep(time.Until(w.period().Since.Add(SettleTime + time.Second)))
	w.Stop()
	time.Sleep(time.Second) // for the commands of clients that have just left
	w.recordError(insist(func() error {
		v := w.visit(context.Background(), w.period().Nodes[0], "/marks", "", nil)
		w.seen.Applied = map[string]int{}
		if v.Status != http.StatusOK {
			return fmt.Errorf("read the marks: %v", v)
		}
		for line := range strings.Lines(v.Text) {
			mark, n, _ := strings.Cut(strings.TrimSpace(line), " ")
			w.seen.Applied[mark] = int(number(n))
		}
		return nil
	}))
	w.seen.History = &w.history
	return &w.seen
}

// provide is a provider. It sends each event to several nodes at once, and again until one accepts
// it. Some events come after a wrong copy or a failure, and some are repeated much later.
func (w *Deliveries) provide(ctx context.Context, r *rand.Rand) {
	var sent []event
	for pause(ctx, r, deliveryPause) {
		e := event{kind: Genuine, scheme: pick(r, Schemes()), id: "evt_" + w.newID()}
		e.mark = e.id
		switch r.IntN(4) {
		case 0:
			w.deliver(ctx, r, e.flawed(r), 1)
		case 1:
			e.gate = e.id
			w.deliver(ctx, r, e, 1)
			for !w.open(ctx, r, e.gate) && pause(ctx, r, retryPause) {
			}
		}
		for !w.deliver(ctx, r, e, 1+r.IntN(2)) && pause(ctx, r, retryPause) {
		}
		sent = append(sent, e)
		if r.IntN(2) == 0 {
			w.deliver(ctx, r, pick(r, sent), 1)
		}
	}
}

// deliver sends copies of an event to different nodes at once. It reports whether one is accepted,
// and then reads the mark at once.
func (w *Deliveries) deliver(ctx context.Context, r *rand.Rand, e event, copies int) (ok bool) {
	nodes, answers := w.period().Nodes, make(chan bool)
	for _, i := range r.Perm(len(nodes))[:copies] {
		go func() { // ends with the visit
			body, headers := e.sign()
			v := w.visit(ctx, nodes[i], "/hooks/"+e.scheme, body, headers)
			answers <- w.record(Post{Visit: v, Kind: e.kind, Mark: e.mark, HasGate: e.gate != ""})
		}()
	}
	for range copies {
		ok = <-answers || ok
	}
	if ok && r.IntN(2) == 0 {
		w.look(ctx, pick(r, nodes), e.mark)
	}
	return ok
}

// post is a client of a route that is not a webhook.
func (w *Deliveries) post(ctx context.Context, r *rand.Rand) {
	for pause(ctx, r, deliveryPause) {
		w.open(ctx, r, "none")
	}
}

// repeat is a client of that route with idempotency keys. It sends each request to any node until
// two have accepted it, or one refuses the key.
func (w *Deliveries) repeat(ctx context.Context, r *rand.Rand) {
	for pause(ctx, r, deliveryPause) {
		mark := "keyed_" + w.newID()
		key := map[string]string{"Idempotency-Key": "the-key-of-the-mark-" + mark}
		for accepted := 0; accepted < 2 && pause(ctx, r, deliveryPause/2); {
			v := w.visit(ctx, pick(r, w.period().Nodes), "/plain", fmt.Sprintf(`{"mark":%q}`, mark), key)
			if w.record(Post{Visit: v, Kind: Plain, Mark: mark}) {
				accepted++
			} else if v.isKeyReused() {
				break
			}
		}
	}
}

// open opens a gate, and reports whether that is acknowledged.
func (w *Deliveries) open(ctx context.Context, r *rand.Rand, gate string) bool {
	mark := "plain_" + w.newID()
	v := w.visit(ctx, pick(r, w.period().Nodes), "/plain",
		fmt.Sprintf(`{"mark":%q,"opens":%q}`, mark, gate), nil)
	return w.record(Post{Visit: v, Kind: Plain, Mark: mark})
}

// guess is a client without a secret, of the route that is a webhook in every other version.
func (w *Deliveries) guess(ctx context.Context, r *rand.Rand) {
	for pause(ctx, r, deliveryPause) {
		mark := "unsigned_" + w.newID()
		v := w.visit(ctx, pick(r, w.period().Nodes), "/changing", fmt.Sprintf(`{"mark":%q}`, mark), nil)
		w.record(Post{Visit: v, Kind: Unsigned, Mark: mark})
	}
}

// read is a client that looks for the newest mark. It does not wait for a node that is slow.
func (w *Deliveries) read(ctx context.Context, r *rand.Rand) {
	for pause(ctx, r, deliveryPause/3) {
		var mark string
		w.note(func(*History) { mark = w.newest })
		if mark != "" {
			ctx, cancel := context.WithTimeout(ctx, 300*time.Millisecond)
			w.look(ctx, pick(r, w.period().Nodes), mark)
			cancel()
		}
	}
}

func (w *Deliveries) look(ctx context.Context, at Node, mark string) {
	v := w.visit(ctx, at, "/marks/"+mark, "", nil)
	w.note(func(*History) { w.seen.Looks = append(w.seen.Looks, Look{v, mark}) })
}

// pushVersions is the operator. A push may fail, since it needs an answer from every member.
func (w *Deliveries) pushVersions(ctx context.Context, r *rand.Rand) {
	for version := 2; pause(ctx, r, 3*time.Second); version++ {
		file, err := w.writeFile("deliveries.lua", DeliveriesScript(version))
		if err == nil {
			_, err = w.operateOn(ctx, "script", "push", file)
		}
		if err == nil {
			w.note(func(h *History) { h.Pushes = append(h.Pushes, time.Now()) })
		}
	}
}

// record adds a post to the history, and reports whether it is acknowledged.
func (w *Deliveries) record(p Post) bool {
	w.note(func(*History) {
		w.seen.Posts = append(w.seen.Posts, p)
		if p.isAccepted() && !p.isWrong() {
			w.newest = p.Mark
		}
	})
	return p.isAccepted()
}

// visit makes a request on a new connection: a GET, or with a body a POST.
func (w *Deliveries) visit(
	ctx context.Context, at Node, path, body string, headers map[string]string,
) Visit {
	v, method := Visit{Span: Span{Begin: time.Now()}, At: at.ID}, http.MethodPost
	if body == "" {
		method = http.MethodGet
	}
	l := w.openHTTP(at.Routes)
	defer l.close()
	limited, cancel := context.WithTimeout(ctx, callTime)
	defer cancel()
	all := map[string]string{"Host": w.host}
	maps.Copy(all, headers)
	response, err := l.send(limited, method, path, body, all)
	if err == nil {
		defer response.Body.Close()
		var text []byte
		if text, err = io.ReadAll(response.Body); err == nil {
			v.Status, v.Text = response.StatusCode, string(text)
		}
	}
	v.End = time.Now()
	if err != nil {
		v.Text, v.IsAbandoned = err.Error(), ctx.Err() != nil
	}
	return v
}
