package e2e

import (
	"io"
	"net/http"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
)

// TestTextStaysText stores a key that would control a terminal, and runs the commands that show it.
func TestTextStaysText(t *testing.T) {
	const text = "a\nforged\x1b[2J\u009b\u202e"
	c := programs.Cluster(t, 1)
	c.Leader(t)
	c.Client(t, "put", text, text).Want(t, exit.OK, "OK")
	c.Client(t, "get", text).Want(t, exit.OK, text) // a program gets the value as it is
	for _, words := range [][]string{
		{"log", "show"}, {"log", "show", "--output", "json"}, {"log", "blame", text},
		{"get", text, "--output", "json"}, {"call", text}, {"user", "add", text, "--no-password"},
		{"cluster", "add", "2", text + ":1"},
	} {
		o := c.Client(t, words...)
		got := o.Out + o.Err
		if !strings.Contains(got, "forged") || strings.Contains(got, "\nforged") ||
			strings.ContainsAny(got, "\x1b\u009b\u202e") {
			t.Errorf("%q prints %q", words, got)
		}
	}
}

func TestLeaderRefusesAnAddressThatIsNone(t *testing.T) {
	c := programs.Cluster(t, 1)
	c.Leader(t)
	c.Client(t, "put", "ready", "1").Want(t, exit.OK, "OK")
	_, api, _ := strings.Cut(c.Endpoints(), "=")
	for _, step := range []string{`"op":"add","node":2`, `"op":"address","node":1`} {
		response, err := http.Post("http://"+api+"/v1/cluster/change", "application/json",
			strings.NewReader(`{"steps":[{`+step+`,"addr":"a;b.invalid:1"}]}`))
		if err != nil {
			t.Fatal(err)
		}
		body, _ := io.ReadAll(response.Body)
		response.Body.Close()
		if !strings.Contains(string(body), "is not host:port") {
			t.Errorf("%s: got %s %s", step, response.Status, body)
		}
	}
}
