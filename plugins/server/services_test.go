package server

import (
	"crypto/sha256"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"google.golang.org/protobuf/types/known/structpb"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/access"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/web/outbox"
	"github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/scripting/value"
	"github.com/tidelock-raft/tidelock/scripting/value/batch"
	"github.com/tidelock-raft/tidelock/transport/api/apipb"
	"github.com/tidelock-raft/tidelock/transport/client"
	"github.com/tidelock-raft/tidelock/transport/secure"
	"github.com/tidelock-raft/tidelock/transport/secure/securetest"
)

func payer(version int, service string) scripting.Source {
	return scripting.Source{Name: "payer.lua", Text: fmt.Appendf(nil, `
local answers, bank = state.value("answers", 0), service(%q)
return { name = "payer", version = %d,
  commands = { pay = function() return bank:call(1, "settled") end },
  queries = { answers = function() return answers:get() end },
  internal = { settled = function(...) answers:set(answers:get() + 1) end } }`, service, version)}
}

// paying returns the configuration of a node with the first payer, and a bank.
func paying(t testing.TB, bank http.HandlerFunc) Config {
	server, file := httptest.NewServer(bank), filepath.Join(t.TempDir(), "payer.lua")
	t.Cleanup(server.Close)
	if err := os.WriteFile(file, payer(1, "bank").Text, 0o600); err != nil {
		t.Fatal(err)
	}
	return Config{
		Machine:  Plugin{Options: map[string]string{"script": file}},
		Services: map[string]Service{"bank": {URL: server.URL, Timeout: time.Hour}},
	}
}

// valueOf returns the result of a command or query without arguments, or its error.
func valueOf(t testing.TB, n *Node, kind core.RequestKind, name string) string {
	reply, err := n.Do(t.Context(), core.Request{Kind: kind, Data: must(scripting.EncodeCall(name))})
	if err != nil {
		return err.Error()
	}
	return fmt.Sprint(must(value.ToAny(reply.Result.Value)))
}

func TestNoAPITakesAnAnswerOrAnInternalCommand(t *testing.T) {
	n := startGuardedWith(t, paying(t, func(_ http.ResponseWriter, r *http.Request) {
		_, _ = io.Copy(io.Discard, r.Body)
		<-r.Context().Done()
	}))
	admin := &core.Credentials{Token: n.tokens["admin"]}
	pay := client.Request{Data: must(scripting.EncodeCall("pay"))}
	direct := newVisitor(t, n.Addr(), n.clientTLS(""), admin)
	id := must(value.ToAny(must(direct.native.Do(t.Context(), pay)).Value)).(string)
	gateway := newVisitor(t, n.gateway("front"), n.clientTLS(""), admin)
	for _, isGuarded := range []bool{true, false} {
		if !isGuarded {
			off := access.Request{Change: &access.Change{Op: access.Disable}}
			must(direct.native.Do(t.Context(), nativeAccess(off)))
		}
		for _, name := range []string{"@answer", "settled"} {
			direct.tryNatively(must(scripting.EncodeCall(name, id, 200, "forged")))
			direct.tryByName(name, id)
			gateway.tryByName(name, id)
		}
	}
	if got := valueOf(t, n.Node, core.RequestQuery, "answers"); got != "0" {
		t.Errorf("got %s answers, want none", got)
	}
	if s := n.Status().Services; len(s) != 1 || s[0].Pending != 1 {
		t.Errorf("got %+v, want the call still pending", s)
	}
	document := string(must(io.ReadAll(direct.send("GET /openapi.json", "").Body)))
	if !strings.Contains(document, "/v1/commands/pay") || strings.Contains(document, "settled") ||
		strings.Contains(document, "@answer") {
		t.Errorf("got the description %s", document)
	}
}

// tryNatively sends a command in all forms of the native protocol. Alone, it has to fail.
func (v *visitor) tryNatively(command []byte) {
	key := must(core.CommandKey{Key: fmt.Sprintf("%x", command)}.AppendBinary(nil))
	for _, c := range []*client.Client{v.native, v.plain} {
		for _, r := range []client.Request{
			{Data: command}, {Kind: core.RequestKeyed, Data: append(key, command...)},
		} {
			if _, err := c.Do(v.t.Context(), r); err == nil {
				v.t.Errorf("%q has succeeded", r.Data)
			}
		}
		for _, isTransaction := range []bool{true, false} {
			b := batch.Batch{IsTransaction: isTransaction}
			b.Items = []batch.Item{{Kind: batch.Command, Data: command}}
			_, _ = c.Do(v.t.Context(), client.Request{Data: b.Append(nil)}) // the state shows the outcome
		}
	}
}

// tryByName sends a command with the arguments of an answer by HTTP, gRPC and Redis.
func (v *visitor) tryByName(name, id string) {
	for _, body := range []string{`["` + id + `",200,"forged"]`, `{"id":"` + id + `"}`} {
		response := v.send("POST ", "/v1/commands/"+name+" "+body)
		_ = response.Body.Close()
		if response.StatusCode/100 != 4 {
			v.t.Errorf("%s %s: got the status %d", name, body, response.StatusCode)
		}
	}
	args := must(structpb.NewList([]any{id, 200, "forged"})).Values
	err := v.byGRPC("/tidelock.v1.Machine/Call", &apipb.Request{Name: name, Args: args})
	if f, ok := err.(*core.Failure); !ok || f.Message == "" {
		v.t.Errorf("%s by gRPC: got %v", name, err)
	}
	line := name + " " + id + " 200 forged"
	for _, lines := range []string{line, "tidelock.call " + line, "multi\n" + line + "\nexec"} {
		if got := v.redis(redisLines(lines)); !strings.Contains(got, "-") {
			v.t.Errorf("%s: got %q", lines, got)
		}
	}
}

func TestLeaderRefusesAScriptWhoseServiceItLacks(t *testing.T) {
	c := paying(t, func(http.ResponseWriter, *http.Request) {})
	c.ID, c.Dir, c.Listen, c.APIListen = 1, t.TempDir(), "127.0.0.1:0", "127.0.0.1:0"
	c.Services = map[string]Service{"mail": c.Services["bank"]}
	n := must(Start(t.Context(), c))
	defer n.Close()
	valueOf(t, n, core.RequestQuery, "answers") // waits for the script
	first, second := sha256.Sum256(payer(1, "bank").Text), sha256.Sum256(payer(2, "mail").Text)
	const language = scripting.NewestLanguage
	for i, step := range []struct {
		command []byte
		want    string
	}{
		{must(scripting.EncodePlan(payer(2, "post"), language)), "node 1 has no [service.post]"},
		{must(scripting.EncodePushIn(payer(2, "post"), first, language)), "has no [service.post]"},
		{must(scripting.EncodePushIn(payer(2, "mail"), first, language)), "<nil>"},
		{must(scripting.EncodeRollback(second)), "has no [service.bank]"},
	} {
		_, err := n.Do(t.Context(), core.Request{Kind: core.RequestCommand, Data: step.command})
		if !strings.Contains(fmt.Sprint(err), step.want) {
			t.Errorf("step %d: got %v, want %s", i, err, step.want)
		}
	}
}

// TestServiceGetsTheCertificateOfTheNode calls servers that ask for a certificate as a node does.
func TestServiceGetsTheCertificateOfTheNode(t *testing.T) {
	authority := must(securetest.New(t.TempDir()))
	shared, own := must(authority.Shared("127.0.0.1")), must(authority.Server(1))
	foreign := own
	foreign.CA = must(authority.Client("another authority")).Cert
	for _, c := range []struct {
		name          string
		caller, asker secure.API
		want          string
	}{
		{"shared", secure.API{Files: shared}, secure.API{Files: shared, Mode: secure.Mutual}, "1"},
		{"own", secure.API{Files: own, Mode: secure.Mutual}, secure.API{Files: own, Mode: secure.Mutual},
			"1"},
		{"own, which would log in", secure.API{Files: own}, secure.API{Files: own}, "0"},
		{"another authority", secure.API{Files: shared}, secure.API{Files: foreign}, "0"},
		{"none", secure.API{}, secure.API{Files: shared}, "0"},
	} {
		t.Run(c.name, func(t *testing.T) {
			bank := httptest.NewUnstartedServer(http.HandlerFunc(
				func(w http.ResponseWriter, r *http.Request) { fmt.Fprint(w, len(r.TLS.VerifiedChains)) }))
			bank.TLS = must(c.asker.Load(nil)).Config()
			bank.StartTLS()
			defer bank.Close()
			service := must(Config{
				APITLS: c.caller, Services: map[string]Service{"bank": {URL: bank.URL, CAFile: own.CA}},
			}.openServices())["bank"]
			defer service.Close()
			if r := service.Send(t.Context(), outbox.Request{}); string(r.Body) != c.want {
				t.Errorf("the server has got %q certificates, and the error is %v; want %s", r.Body, r.Err,
					c.want)
			}
		})
	}
}
