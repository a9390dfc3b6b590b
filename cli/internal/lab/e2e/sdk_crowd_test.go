//go:build sdk

package e2e

import (
	"bytes"
	"context"
	"crypto/sha256"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strconv"
	"strings"
	"sync"
	"testing"

	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/access"
	"github.com/tidelock-raft/tidelock/transport/client"
)

const crowdScript = `
local counts = state.map("counts")
return { name = "crowd", version = 1,
  commands = { add = function(run) return counts:add(ctx.user() .. run, 1) end },
  queries = {
    mine = function(run) return ctx.user() .. " " .. (counts:get(ctx.user() .. run) or 0) end,
  },
}`

// crowd is a node with access control and many users.
type crowd struct {
	app
	tokens       []string
	afterRefusal func(t *testing.T, token string) // may be nil
}

func startCrowd(t *testing.T, users int) crowd {
	script := fileWith(t, "crowd.lua", crowdScript)
	c := crowd{app: app{Cluster: programs.Cluster(t, 1, "--script", script)}}
	c.Leader(t)
	c.urls = []string{"http://" + c.Node(1).API}
	connected, err := client.New(client.Config{Endpoints: []string{c.Node(1).API}})
	if err != nil {
		t.Fatal(err)
	}
	defer connected.Close()
	change := func(change access.Change) {
		ctx, cancel := context.WithTimeout(t.Context(), Patience)
		defer cancel()
		data := access.Encode(access.Request{Change: &change})
		if _, err := connected.Do(ctx, client.Request{Kind: core.RequestAccess, Data: data}); err != nil {
			t.Fatal(err)
		}
	}
	for i := range users {
		name := fmt.Sprint("user", i)
		secret, token := access.NewToken(name, 0)
		change(access.Change{Op: access.AddUser, User: name, Grants: []access.Grant{{Role: "write"}}})
		change(access.Change{Op: access.CreateToken, User: name, Token: &token})
		c.tokens = append(c.tokens, secret)
	}
	t.Setenv("RAFT_TOKEN", c.enableAccess(t, "leaver")["root"])
	return c
}

// check runs the program crowd of each package for all users, and one more who loses the token. It
// prints how many files its streams take, then why that user is offline, and after a line of input
// how many others have seen their own next command without an outage.
func (c crowd) check(t *testing.T, url string, fewestFiles, mostFiles int) {
	for _, words := range [][]string{{python(), "crowd.py"}, {"node", "--no-warnings", "crowd.mjs"}} {
		t.Run(words[len(words)-1], func(t *testing.T) {
			leaver := strings.TrimSpace(c.says(t, "token create leaver", exit.OK, "tl."))
			file := fileWith(t, "tokens", strings.Join(c.tokens, "\n")+"\n"+leaver)
			d := startDriver(t, append(words, url, file))
			line := d.next()
			t.Logf("%d users take %s files", len(c.tokens)+1, line)
			if n, err := strconv.Atoi(line); err != nil || n < fewestFiles || n > mostFiles {
				t.Errorf("got %s files, want %d to %d", line, fewestFiles, mostFiles)
			}
			c.says(t, fmt.Sprintf("token revoke %.6x", sha256.Sum256([]byte(leaver))), exit.OK, "OK")
			d.expect("unauthenticated")
			if c.afterRefusal != nil {
				c.afterRefusal(t, leaver)
			}
			fmt.Fprintln(d.in)
			d.expect(fmt.Sprint(len(c.tokens), " served"))
		})
	}
}

func TestSDKSharesConnectionsBetweenUsers(t *testing.T) {
	const users, mostFiles = 999, 20
	c := startCrowd(t, users)
	gateway := fmt.Sprint("127.0.0.1:", FreePorts(t, 1)[0])
	programs.Start(t, c.Dir, "tidelock", "gateway", "--listen", gateway, "--nodes", c.Endpoints()).
		WaitFor(t, "gateway is running")
	t.Run("node", func(t *testing.T) { c.check(t, c.urls[0], 1, mostFiles) })
	t.Run("gateway", func(t *testing.T) { c.check(t, "http://"+gateway, 1, mostFiles) })
}

// TestSDKRetriesARefusedTokenAlone, so that the streams of other users keep their requests.
func TestSDKRetriesARefusedTokenAlone(t *testing.T) {
	c := startCrowd(t, 40)
	var headers sync.Map
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		headers.Store(r.Header.Get("Authorization"), true)
		body, _ := io.ReadAll(r.Body)
		r.Body = io.NopCloser(bytes.NewReader(body))
		passTo(c.urls[0]).ServeHTTP(w, r)
	}))
	t.Cleanup(func() { proxy.CloseClientConnections(); proxy.Close() })
	c.afterRefusal = func(t *testing.T, token string) {
		Eventually(t, "a request of its own", func() bool {
			_, ok := headers.Load("Bearer " + token)
			return ok
		})
	}
	c.check(t, proxy.URL, 1, 20)
}

// TestSDKGivesEachTokenAConnectionIfItMust, because a proxy refuses tokens in a body.
func TestSDKGivesEachTokenAConnectionIfItMust(t *testing.T) {
	const users = 40
	c := startCrowd(t, users)
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		r.Body = io.NopCloser(bytes.NewReader(body))
		if bytes.Contains(body, []byte(`"token"`)) {
			w.WriteHeader(http.StatusUnauthorized)
		} else {
			passTo(c.urls[0]).ServeHTTP(w, r)
		}
	}))
	t.Cleanup(func() { proxy.CloseClientConnections(); proxy.Close() })
	c.check(t, proxy.URL, users, 2*users)
}
