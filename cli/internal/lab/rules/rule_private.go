package rules

import (
	"context"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"strings"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/scripting/value/reserved"
	"github.com/tidelock-raft/tidelock/transport/api/apipb"
	native "github.com/tidelock-raft/tidelock/transport/client"
)

const privateSays = "End users see no event of an @ topic, and no reader a service's address."

// The service that web.lua calls. Each part of its URL has the word canary, and its name
// stands for ServiceIP.
const (
	ServiceName = "notifier"
	ServiceURL  = "http://canary-host.test:7077/canary-path?key=canary-query"
	ServiceIP   = "127.0.77.77"
)

// hiddenCard is in the message of each timer that fails.
const hiddenCard = "hidden-card"

// glanceTime is how long a stream is read for the events that a machine has kept.
const glanceTime = 300 * time.Millisecond

// excerpt returns the surroundings of the first of some words that a text has, or nothing.
func excerpt(text string, words ...string) string {
	for _, word := range words {
		if i := strings.Index(text, word); i >= 0 {
			return text[max(i-80, 0):min(i+80, len(text))]
		}
	}
	return ""
}

func (w *Web) judgeAddress(kind, where, text string) {
	found := excerpt(text, "canary-host", "canary-path", "canary-query", ServiceIP)
	w.private.Holds(kind, found == "", "%s has the address of the service: %q", where, found)
}

// judgeEndUser judges what an end user has received.
func (w *Web) judgeEndUser(kind, where, text string) {
	w.judgeAddress(kind, where, text)
	if found := excerpt(text, hiddenCard); found != "" {
		w.private.Holds(kind, false, "an end user reads a timer's failure by %s: %q", where, found)
	}
}

// Look reads all that a reader and an end user can, at a node or the gateway.
func (w *Web) Look() {
	at, machine := w.runningTarget(), w.named()
	for _, path := range []string{
		"/status", "/v1/cluster/nodes", "/v1/cluster/why", "/metrics", "/v1/machines",
		rootOf(machine) + "/status",
	} {
		if status, body := w.get(context.Background(), at, path, w.reader); status == http.StatusOK {
			kind := "reports"
			if strings.Contains(body, `"failing_ms"`) {
				kind = "reports of failures"
			}
			w.judgeAddress(kind, fmt.Sprint(path, " at ", at), body)
		}
	}
	token, topic := w.issuer.Sign("bob"), pick(w.seeds, []string{"", "@timer"})
	for _, way := range []struct {
		name string
		read func(ctx context.Context, at Node, machine, topic, token string) string
	}{{"HTTP", w.eventsByHTTP}, {"gRPC", w.eventsByGRPC}, {"queries", w.eventsByQueries}} {
		read := func(token string) string {
			ctx, cancel := context.WithTimeout(context.Background(), glanceTime)
			defer cancel()
			return way.read(ctx, at, machine, topic, token)
		}
		if strings.Contains(read(w.reader), hiddenCard) { // so there is something to hide
			where := fmt.Sprintf("%s, topic %q of machine %q at %v", way.name, topic, machine, at)
			w.judgeEndUser("events by "+way.name, where, read(token))
		}
	}
}

func (w *Web) eventsByHTTP(ctx context.Context, at Node, machine, topic, token string) string {
	l := w.openHTTP(at.API)
	defer l.close()
	response, err := l.send(ctx, http.MethodGet, rootOf(machine)+"/watch/"+topic+"?@from=1", "",
		map[string]string{"Authorization": bearer(token)})
	if err != nil {
		return err.Error()
	}
	defer response.Body.Close()
	text, _ := io.ReadAll(response.Body) // until ctx ends
	return string(text)
}

func (w *Web) eventsByGRPC(ctx context.Context, at Node, machine, topic, token string) string {
	l := grpcLink{w: w.Workload, address: at.API}
	defer l.close()
	c, err := l.machine()
	if err != nil {
		return err.Error()
	}
	ctx = withMetadata(ctx, map[string]string{"authorization": bearer(token)})
	stream, err := c.Watch(ctx, &apipb.WatchRequest{Topic: topic, From: "1", Machine: machine})
	var text strings.Builder
	for err == nil {
		var e *apipb.Event
		e, err = stream.Recv()
		fmt.Fprintln(&text, e.GetEvent().AsInterface())
	}
	return text.String()
}

// eventsByQueries sends the query for events, also within the calls that run others.
func (w *Web) eventsByQueries(ctx context.Context, at Node, machine, topic, token string) string {
	c, err := native.New(native.Config{
		Endpoints: []string{at.API}, Dial: w.config.Dial, Seed: w.config.Seed, Machine: machine,
		Credentials: &core.Credentials{Token: token},
	})
	if err != nil {
		return err.Error()
	}
	defer c.Close()
	list, _ := scripting.EncodeCall(reserved.Events, topic, 1) // they are valid
	var text strings.Builder
	for _, call := range [][]any{
		{reserved.Events, topic, 1}, {reserved.Follow, string(list), ""},
		{reserved.Poll, string(list), true, 0, ""},
	} {
		answer, err := callText(ctx, c, core.RequestQuery, call[0].(string), call[1:]...)
		fmt.Fprintln(&text, answer, err)
	}
	return text.String()
}

// subscribeToAll is an end user of Redis.
func (w *Web) subscribeToAll(_ *Workload, ctx context.Context, r *rand.Rand) {
	for pause(ctx, r, time.Second) {
		at := pick(r, w.period().targets())
		words := pick(r, [][]string{{"PSUBSCRIBE", "*", "[?-A]*"}, {"SUBSCRIBE", "news", "@timer"}})
		l := redisLink{w: w.Workload, address: at.API}
		ctx, cancel := context.WithTimeout(ctx, 15*time.Second)
		err := l.login(ctx, w.issuer.Sign("bob"))
		if err == nil {
			_, err = l.exchange(ctx, words...)
		}
		for err == nil {
			var message []string
			if message, err = l.receive(ctx); err == nil {
				w.judgeEndUser("messages of Redis", fmt.Sprint(words, " at ", at), fmt.Sprint(message))
			}
		}
		cancel()
		l.close()
	}
}
