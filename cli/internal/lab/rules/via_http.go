package rules

import (
	"bufio"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"

	"github.com/tidelock-raft/tidelock/transport/api"
)

// httpLink is a link by HTTP.
type httpLink struct {
	address   string
	transport *http.Transport
}

func (w *Workload) openHTTP(address string) *httpLink {
	dial := func(ctx context.Context, _, address string) (net.Conn, error) {
		ctx, cancel := context.WithTimeout(ctx, callTime+w.config.Slack) // it outlives the request
		defer cancel()
		return w.config.Dial(ctx, address)
	}
	return &httpLink{address, &http.Transport{DialContext: dial, DisableCompression: true}}
}

func (l *httpLink) close() { l.transport.CloseIdleConnections() }

// send sends a request with those headers that are not empty. The caller closes the body.
func (l *httpLink) send(
	ctx context.Context, method, path, body string, headers map[string]string,
) (*http.Response, error) {
	r, err := http.NewRequestWithContext(ctx, method, "http://"+l.address+path,
		strings.NewReader(body))
	if err != nil {
		return nil, err
	}
	r.GetBody = nil // or the transport repeats a request with a key, and hides the first attempt
	for name, text := range headers {
		if text != "" {
			r.Header.Set(name, text)
		}
	}
	r.Host = cmp.Or(headers["Host"], r.Host)
	return l.transport.RoundTrip(r)
}

func bearer(token string) string {
	if token == "" {
		return ""
	}
	return "Bearer " + token
}

// ask returns the status and the body of the answer to a request, or zero and an error.
func (l *httpLink) ask(ctx context.Context, method, path, token string) (status int, text string) {
	ctx, cancel := context.WithTimeout(ctx, quietTime)
	defer cancel()
	response, err := l.send(ctx, method, path, "", map[string]string{"Authorization": bearer(token)})
	if err != nil {
		return 0, err.Error()
	}
	defer response.Body.Close()
	body, _ := io.ReadAll(response.Body) // a part of it does not parse
	return response.StatusCode, strings.TrimSpace(string(body))
}

func (l *httpLink) call(ctx context.Context, r Request) Reply {
	method, path, body := encodeHTTP(r)
	response, err := l.send(ctx, method, path, body, r.headers())
	if err != nil {
		return Reply{Outcome: Unknown, Text: err.Error()}
	}
	defer response.Body.Close()
	var answer struct {
		api.Body
		Value any
	}
	read := io.ReadAll
	if r.Follows && response.StatusCode == http.StatusOK {
		read = readFirstData
	}
	text, err := read(response.Body)
	if err == nil {
		err = json.Unmarshal(text, &answer)
	}
	reply := Reply{
		Outcome: Done, Text: textOf(answer.Value), Code: answer.Error,
		MayCache: response.Header.Get("Cache-Control") != "no-store",
	}
	if err != nil {
		reply.Outcome, reply.Text = Unknown, err.Error()
	} else if response.StatusCode != http.StatusOK {
		reply.Outcome = outcomeOf(response.StatusCode, answer.Outcome == "unknown")
		reply.Text = fmt.Sprint(response.StatusCode, " ", answer.Error, ": ", answer.Message)
		seconds, _ := strconv.Atoi(response.Header.Get("Retry-After")) // zero: none
		reply.RetryAfter = time.Duration(seconds) * time.Second
	}
	return reply
}

// readFirstData returns the data of the first server-sent event.
func readFirstData(body io.Reader) ([]byte, error) {
	for lines := bufio.NewReader(body); ; {
		line, err := lines.ReadString('\n')
		if data, ok := strings.CutPrefix(line, "data: "); ok || err != nil {
			return []byte(data), err
		}
	}
}

func (l *httpLink) leave(ctx context.Context, r Request) {
	method, path, body := encodeHTTP(r)
	if response, err := l.send(ctx, method, path, body, r.headers()); err == nil {
		<-ctx.Done()
		_ = response.Body.Close() // ctx has closed the connection
	}
}

// rootOf returns the beginning of the paths of a machine.
func rootOf(machine string) string {
	if machine == "" {
		return "/v1"
	}
	return "/v1/machines/" + machine
}

// encodeHTTP puts the named arguments of a query into the URL, and all others into the body.
func encodeHTTP(r Request) (method, path, body string) {
	root := rootOf(r.machine)
	if r.topic != "" {
		return http.MethodGet, root + "/watch/" + r.topic, ""
	}
	if r.Follows {
		r.Options += "follow&"
	}
	path = root + "/commands/" + r.Function + "?" + r.Options
	if r.IsQuery {
		path = root + "/queries/" + r.Function + "?" + r.Options
	}
	if r.Names == nil {
		return http.MethodPost, path, "[" + strings.Join(r.Args, ",") + "]"
	}
	fields, parameters := make([]string, len(r.Args)), url.Values{}
	for i, name := range r.Names {
		fields[i] = quoted(name) + ":" + r.Args[i]
		parameters.Set(name+":", r.Args[i])
	}
	if r.IsQuery {
		return http.MethodGet, path + parameters.Encode(), ""
	}
	return http.MethodPost, path, "{" + strings.Join(fields, ",") + "}"
}

var streamPaths = map[Subject]string{
	Events: "/v1/watch/written", Keys: "/v1/watch-keys/w", Answers: "/v1/queries/head?follow",
}

// streamHTTP is a streamer of server-sent events.
func (w *Workload) streamHTTP(ctx context.Context, s subscription, yield func(Message)) error {
	l := w.openHTTP(s.at.API)
	defer l.close()
	response, err := l.send(ctx, http.MethodGet, streamPaths[s.subject], "",
		map[string]string{"Authorization": bearer(w.config.Users.App), "Last-Event-ID": s.from})
	if err != nil {
		return err
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		text, _ := io.ReadAll(response.Body) // only for the message
		err := fmt.Errorf("%s: %s", response.Status, text)
		return refusedIf(outcomeOf(response.StatusCode, false) == Refused, err)
	}
	m := Message{Kind: News}
	for lines := bufio.NewReader(response.Body); ; {
		line, err := lines.ReadString('\n')
		if err != nil {
			return err
		}
		switch field, text, _ := strings.Cut(strings.TrimSuffix(line, "\n"), ": "); field {
		case "event":
			m.Kind = Kind(text)
		case "id":
			m.ID = text
		case "data":
			var data struct{ Value string }
			if err := json.Unmarshal([]byte(text), &data); err != nil || m.Kind == "refused" {
				return refusedIf(true, fmt.Errorf("message %s", text))
			}
			m.Record = parseRecord(data.Value)
			yield(m)
			m = Message{Kind: News}
		}
	}
}
