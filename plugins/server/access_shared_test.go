package server

import (
	"bufio"
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/core/access"
)

// share sends a shared request with one query for each token, and returns the errors by call.
func (v *visitor) share(tokens ...string) string {
	var body strings.Builder
	for _, token := range tokens {
		fmt.Fprintf(&body, "{\"token\":%q}\n{\"query\":\"len\"}\n", token)
	}
	response := must(v.http.Post("https://"+v.address+"/v1/batches", "",
		strings.NewReader(body.String())))
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		return response.Status
	}
	got := make([]string, len(tokens))
	for lines := bufio.NewScanner(response.Body); lines.Scan(); {
		a := struct {
			Call  int
			Error string
		}{Error: "ok"}
		if err := json.Unmarshal(lines.Bytes(), &a); err != nil {
			v.t.Fatal(err)
		}
		got[a.Call] = a.Error
	}
	return strings.Join(got, " ")
}

func TestEachBatchOfASharedRequestHasItsOwnRightsAndQuota(t *testing.T) {
	n := startGuarded(t)
	n.change(access.Change{Op: access.SetQuota, User: "read", Quota: access.Quota{Connections: 1}})
	defer n.visitor(t, n.Addr(), "read", "token").send("GET /v1/watch", "").Body.Close()
	for _, address := range []string{n.Addr(), n.gateway("front")} {
		v := n.visitor(t, address, "admin", "certificate") // which gives no batch a right
		got := v.share(n.tokens["read"], n.tokens["write"], "", n.tokens["none"], "tl.write.x")
		if want := "busy ok unauthenticated forbidden unauthenticated"; got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}
