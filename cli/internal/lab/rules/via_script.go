package rules

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/tidelock-raft/tidelock/core"
)

// routeLink is a link by the routes that entrances.lua adds.
type routeLink struct {
	*httpLink
	w        *Workload
	isSigned bool // commands are webhooks
}

func (l *routeLink) call(ctx context.Context, r Request) Reply {
	method, path := http.MethodPost, "/call/"+r.Function
	body := fmt.Sprintf(`{"id":%q,"args":[%s]}`, l.w.newID(), strings.Join(r.Args, ","))
	headers := map[string]string{"Host": HostOf(cmp.Or(r.machine, core.DefaultMachine))}
	if r.IsQuery {
		method, path, body = http.MethodGet, path+"/"+url.PathEscape(body), ""
	} else if l.isSigned {
		headers[SignatureHeader] = signBody([]byte(WebhookSecret), body)
	}
	response, err := l.send(ctx, method, path, body, headers)
	if err != nil {
		return Reply{Outcome: Unknown, Text: err.Error()}
	}
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	if err != nil {
		return Reply{Outcome: Unknown, Text: err.Error()}
	}
	status := response.StatusCode
	if status < http.StatusMultipleChoices {
		return Reply{Outcome: Done, Text: string(text)}
	}
	var failure struct{ Code string }
	_ = json.Unmarshal(text, &failure) // the code stays empty
	return Reply{
		Outcome: outcomeOf(status, status == http.StatusGatewayTimeout),
		Text:    fmt.Sprint(status, " ", string(text)), Code: failure.Code,
	}
}

// pollPause is the first pause between two queries for the outcome of a deferred command.
const pollPause = 10 * time.Millisecond

// deferredLink is a link whose commands run by a timer or an answer; see entrances.lua.
type deferredLink struct {
	*httpLink
	w *Workload
}

func (l *deferredLink) call(ctx context.Context, r Request) Reply {
	if r.IsQuery {
		return l.httpLink.call(ctx, r)
	}
	id := quoted(l.w.newID())
	r.Function, r.Args = "later_"+r.Function, append([]string{id}, r.Args...)
	if reply := l.httpLink.call(ctx, r); reply.Outcome != Done {
		return reply
	}
	r.Function, r.Args, r.IsQuery, r.Key = "outcome", []string{id}, true, ""
	for wait := pollPause; ctx.Err() == nil; wait += wait / 2 {
		time.Sleep(wait)
		reply := l.httpLink.call(ctx, r)
		if result, ok := strings.CutPrefix(reply.Text, "="); ok && reply.Outcome == Done {
			return Reply{Outcome: Done, Text: result}
		}
	}
	return Reply{Outcome: Unknown, Text: "the command has not run yet", Code: codeDeferred}
}

// codeDeferred is the Reply.Code of a command that was accepted, and has not run yet.
const codeDeferred = "deferred"
