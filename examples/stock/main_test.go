package main

import (
	"context"
	"errors"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/plugins/server/servertest"
	"github.com/tidelock-raft/tidelock/transport/tidelock"
)

func TestMachineOnThreeNodes(t *testing.T) {
	c := servertest.Start(t, "stock")
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	want := 0
	for left, err := range tidelock.Follow[int](ctx, c, "left", "tea") {
		if left != want || err != nil {
			t.Fatalf("got %d, %v; want %d", left, err, want)
		}
		if _, err = tidelock.Call[int](ctx, c, "add", "tea", -50); !errors.Is(err,
			&core.Failure{Code: "sold_out"}) {
			t.Fatalf("got %v, want sold_out", err)
		}
		if left == 10 {
			break
		}
		if want, err = tidelock.Call[int](ctx, c, "add", "tea", 5); err != nil {
			t.Fatal(err)
		}
	}
	for _, err := range tidelock.Watch[any](ctx, c, "") {
		if err == nil || !strings.Contains(err.Error(), "is written in Go, and has no events") {
			t.Errorf("got %v, want a refusal", err)
		}
	}
	answer, err := http.Post("http://"+c.Node(2).Addr()+"/v1/commands/add", "application/json",
		strings.NewReader(`{"count":1,"item":"tea"}`))
	if err != nil {
		t.Fatal(err)
	}
	defer answer.Body.Close()
	if body, _ := io.ReadAll(answer.Body); !strings.Contains(string(body), ":11") {
		t.Errorf("by HTTP: got %s", body)
	}
}
