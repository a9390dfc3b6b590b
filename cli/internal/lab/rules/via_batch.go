package rules

import (
	"bufio"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"strings"
	"sync"
	"time"
)

// batchLink is a link by POST /v1/batch, whose commands have a session unless they have a key. It
// acts as if it were behind a proxy that sends some of them twice, and passes on the second answer.
type batchLink struct {
	*httpLink

	mu       sync.Mutex
	r        *rand.Rand
	sessions map[[2]string][]*httpSession // by token and machine; those without a call in flight
}

// httpSession is a session with one call at a time.
type httpSession struct {
	Session string
	IdleMS  int64 `json:"idle_ms"`

	done int
	used time.Time
}

// batchAnswer is a line of the answer to a batch, an event of a stream, or an error of a request.
type batchAnswer struct {
	Call, Stream, Status, Index        int
	Value                              json.RawMessage
	Error, Message, Outcome, Event, ID string
	RetryAfterMS                       int64 `json:"retry_after_ms"`
}

func (a batchAnswer) text() string { return fmt.Sprint(a.Status, " ", a.Error, ": ", a.Message) }

func newBatchLink(l *httpLink, seed uint64) *batchLink {
	return &batchLink{
		httpLink: l, r: rand.New(rand.NewPCG(seed, 0)), sessions: map[[2]string][]*httpSession{},
	}
}

func (l *batchLink) call(ctx context.Context, r Request) Reply {
	line := lineOf(r)
	if r.IsQuery || r.Key != "" {
		return l.sendLines(ctx, r, line+"}").reply(false)
	}
	s, isRepeated, refusal := l.takeSession(ctx, r)
	if s == nil {
		reply := refusal.reply(false)
		if reply.Outcome == Unknown { // the command was not sent
			reply.Outcome = Later
		}
		return reply
	}
	body := fmt.Sprintf("{\"session\":%q,\"done\":%d}\n%s,\"seq\":%d}", s.Session, s.done, line,
		s.done+1)
	a := l.sendLines(ctx, r, body)
	if first := a; isRepeated {
		if a = l.sendLines(ctx, r, body); a.Error == "withdrawn" {
			a.Error, a.Message = first.Error, first.Message
			a.Status = cmp.Or(first.Status, http.StatusServiceUnavailable)
		}
	}
	if a.Index != 0 && (a.Error == "" || a.Outcome == "refused") {
		s.done, s.used = s.done+1, time.Now()
		l.mu.Lock()
		defer l.mu.Unlock()
		l.sessions[[2]string{r.Token, r.machine}] = append(l.sessions[[2]string{r.Token, r.machine}], s)
	}
	return a.reply(isRepeated)
}

// takeSession returns a session for a new command and whether the proxy repeats that, or why there
// is none.
func (l *batchLink) takeSession(
	ctx context.Context, r Request,
) (s *httpSession, isRepeated bool, refusal batchAnswer) {
	l.mu.Lock()
	key, body := [2]string{r.Token, r.machine}, ""
	if free := l.sessions[key]; len(free) > 0 {
		s, l.sessions[key] = free[len(free)-1], free[:len(free)-1]
	}
	isRepeated = l.r.IntN(4) == 0 && !r.Want.Doubt
	l.mu.Unlock()
	if s != nil && time.Since(s.used).Milliseconds() < s.IdleMS {
		return s, isRepeated, refusal
	}
	if s != nil {
		body = fmt.Sprintf(`{"replaces":%q}`, s.Session)
	}
	text, refusal := l.post(ctx, r, "/sessions", body)
	if s = new(httpSession); refusal.Error == "" && json.Unmarshal(text, s) == nil {
		return s, isRepeated, refusal
	}
	return nil, false, refusal
}

// lineOf returns the line for a request, without its last brace.
func lineOf(r Request) string {
	kind, args := "command", "["+strings.Join(r.Args, ",")+"]"
	if r.IsQuery {
		kind = "query"
	}
	if r.Names != nil {
		fields := make([]string, len(r.Args))
		for i, name := range r.Names {
			fields[i] = quoted(name) + ":" + r.Args[i]
		}
		args = "{" + strings.Join(fields, ",") + "}"
	}
	line := fmt.Sprintf(`{%q:%q,"args":%s`, kind, r.Function, args)
	if r.Key != "" && !r.IsQuery {
		line += fmt.Sprintf(`,"key":%q`, r.Key)
	}
	return line
}

// post returns the body of the answer to a request, or its error.
func (l *batchLink) post(ctx context.Context, r Request, path, body string) ([]byte, batchAnswer) {
	r.Key, r.MayWait = "", false
	response, err := l.send(ctx, http.MethodPost, rootOf(r.machine)+path, body, r.headers())
	if err != nil {
		return nil, lostAnswer(err)
	}
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	a := batchAnswer{Status: response.StatusCode}
	if err == nil && a.Status != http.StatusOK {
		err = json.Unmarshal(text, &a)
	}
	if err != nil {
		return nil, lostAnswer(err)
	}
	return text, a
}

func lostAnswer(err error) batchAnswer {
	return batchAnswer{Error: "no_answer", Message: err.Error(), Outcome: "unknown"}
}

// sendLines sends a batch with one call and a line that fails, and returns the answer to the call.
func (l *batchLink) sendLines(ctx context.Context, r Request, body string) batchAnswer {
	text, refusal := l.post(ctx, r, "/batch", body+"\n{}")
	if refusal.Error != "" {
		return refusal
	}
	for line := range strings.Lines(string(text)) {
		var a batchAnswer
		if err := json.Unmarshal([]byte(line), &a); err != nil {
			return lostAnswer(err)
		} else if a.Call == 0 {
			return a
		}
	}
	return lostAnswer(io.ErrUnexpectedEOF)
}

// reply returns what the client may conclude. Of a call that was sent twice, only the outcome
// refused proves that it was not applied.
func (a batchAnswer) reply(isRepeated bool) Reply {
	if a.Error == "" {
		var value any
		_ = json.Unmarshal(a.Value, &value) // it is a part of valid JSON
		return Reply{Outcome: Done, Text: textOf(value)}
	}
	isUnknown := a.Outcome == "unknown" || isRepeated && a.Outcome != "refused"
	return Reply{
		Outcome: outcomeOf(a.Status, isUnknown), Text: a.text(), Code: a.Error,
		RetryAfter: time.Duration(a.RetryAfterMS) * time.Millisecond,
	}
}

var streamLines = map[Subject]string{
	Events: `{"watch":"written"`, Keys: `{"watch_keys":"w"`, Answers: `{"follow":"head"`,
}

// streamMany is a streamer of POST /v1/streams. Its stream is the first of three.
func (w *Workload) streamMany(ctx context.Context, s subscription, yield func(Message)) error {
	l := w.openHTTP(s.at.API)
	defer l.close()
	body := fmt.Sprintf("%s,\"from\":%q}\n%s}\n{}", streamLines[s.subject], s.from,
		streamLines[Answers])
	response, err := l.send(ctx, http.MethodPost, "/v1/streams", body,
		map[string]string{"Authorization": bearer(w.config.Users.App)})
	if err != nil {
		return err
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		text, _ := io.ReadAll(response.Body) // only for the message
		err := fmt.Errorf("%s: %s", response.Status, text)
		return refusedIf(outcomeOf(response.StatusCode, false) == Refused, err)
	}
	for lines := bufio.NewReader(response.Body); ; {
		line, err := lines.ReadString('\n')
		if err != nil {
			return err
		}
		text, isEvent := strings.CutPrefix(line, "data: ")
		var a batchAnswer
		switch {
		case !isEvent:
		case json.Unmarshal([]byte(text), &a) != nil:
			return refusedIf(true, fmt.Errorf("message %s", text))
		case a.Stream != 0:
		case a.Error != "":
			return refusedIf(outcomeOf(a.Status, false) == Refused, fmt.Errorf("message %s", text))
		default:
			yield(a.message(s.subject))
		}
	}
}

// message converts an event of a stream.
func (a batchAnswer) message(subject Subject) Message {
	var event struct{ Value string }
	if subject == Answers {
		_ = json.Unmarshal(a.Value, &event.Value) // or it is no record
	} else {
		_ = json.Unmarshal(a.Value, &event) // likewise
	}
	return Message{Kind: cmp.Or(Kind(a.Event), News), ID: a.ID, Record: parseRecord(event.Value)}
}
