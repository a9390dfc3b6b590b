package server

import (
	"bufio"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/access"
	"github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/scripting/value/reserved"
	"github.com/tidelock-raft/tidelock/transport/client"
)

// startWithReaders starts a node whose users ann and bob may watch only the keys with their names.
func startWithReaders(t *testing.T) *guardedNode {
	n := startGuarded(t)
	for _, user := range []string{"ann", "bob"} {
		n.add(user, access.Grant{Role: access.Read, On: "keys:" + user + "/*"})
	}
	return n
}

// askList sends a query that answers a list.
func (v *visitor) askList(r client.Request, name string, args ...any) ([]any, error) {
	r.Kind, r.Data = core.RequestQuery, must(scripting.EncodeCall(name, args...))
	reply, err := v.native.Do(v.t.Context(), r)
	if err != nil {
		return nil, err
	}
	return must(scripting.DecodeValue(reply.Value)).([]any), nil
}

func TestNewsNeedAMarkThatThePolicyHasAllowed(t *testing.T) {
	n := startWithReaders(t)
	ann, bob := n.visitor(t, n.Addr(), "ann", "token"), n.visitor(t, n.Addr(), "bob", "token")
	var now client.Request
	if _, err := bob.askList(now, reserved.Mark, true, "ann/"); !core.IsDenied(err) {
		t.Errorf("the mark of another user: got %v", err)
	}
	mark := must(ann.askList(now, reserved.Mark, true, "ann/"))[1].(string)
	for range 2 { // the node keeps changes from the second query on
		must(n.Query(t.Context(), reserved.Changes))
	}
	after := int64(n.Status().Groups[0].LastIndex)
	must(n.Call(t.Context(), "put", "ann/1", 1))
	wantNews := func(mark string, want int) {
		t.Helper()
		news := must(bob.askList(now, reserved.News, after, mark))[1]
		if list, ok := news.([]any); !ok || len(list) != 3*want {
			t.Errorf("got %v, want news of %d marks", news, want)
		}
	}
	wantNews(mark, 1)
	forged := []byte(mark)
	forged[len(forged)-1] ^= 1
	wantNews(string(forged), 0)
	n.change(access.Change{Op: access.RemoveUser, User: "ann"})
	wantNews(mark, 0)
}

func TestWaitingQueryForNewsReportsAChangeOfThePolicy(t *testing.T) {
	n := startWithReaders(t)
	bob := n.visitor(t, n.Addr(), "bob", "token")
	before := must(bob.askList(client.Request{}, reserved.News, 0, ""))[0]
	waiting := client.Request{
		Kind: core.RequestQuery, Level: core.Stale, AtLeast: n.Status().Groups[0].LastIndex + 1,
		Data: must(scripting.EncodeCall(reserved.News, 0, "")),
	}
	answer := make(chan []byte, 1)
	bob.native.Go(t.Context(), waiting, func(r client.Reply, _ error) {
		answer <- slices.Clone(r.Value)
	})
	must(bob.askList(client.Request{}, reserved.News, 0, "")) // the other has arrived before it
	n.change(access.Change{Op: access.RemoveUser, User: "ann"})
	if got := must(scripting.DecodeValue(<-answer)).([]any)[0]; got == before {
		t.Errorf("the epoch %q has outlived its policy", got)
	}
}

func TestWatchersWithNarrowGrantsGetOnlyTheirChanges(t *testing.T) {
	n := startWithReaders(t)
	streams := map[*bufio.Scanner]string{}
	for _, address := range []string{n.Addr(), n.gateway("")} {
		for _, user := range []string{"ann", "bob"} {
			response := n.visitor(t, address, user, "token").send("GET /v1/watch-keys/"+user+"/", "")
			defer response.Body.Close()
			streams[bufio.NewScanner(response.Body)] = user
		}
	}
	for i := range 20 {
		for _, user := range []string{"ann", "eve", "bob"} {
			must(n.Call(t.Context(), "put", fmt.Sprint(user, "/", i), i))
		}
		for lines, user := range streams {
			for lines.Scan() && !strings.Contains(lines.Text(), `"key"`) {
			}
			if want := fmt.Sprintf(`"key":"%s/%d"`, user, i); !strings.Contains(lines.Text(), want) {
				t.Fatalf("got %s, want %s", lines.Text(), want)
			}
		}
	}
}
