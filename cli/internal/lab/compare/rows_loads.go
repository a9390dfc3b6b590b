package main

import (
	"context"
	"math/rand/v2"
	"os"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/lab/testcluster"
	"github.com/tidelock-raft/tidelock/transport/tidelock"
)

const (
	rowsCustomers = 5000                     // in rowsScript
	leastStock    = pageRows * rowsCustomers // so that each customer has a whole page
)

// rowsClient is a client of three nodes that run rowsScript.
type rowsClient struct {
	*tidelock.Client
	last atomic.Int64 // the greatest id that was inserted
	had  int          // rows before the first lap
}

// rowsLoad is a load of 256 clients on a large map.
type rowsLoad struct {
	key, name string
	request   func(*rowsClient) error
}

var rowsLoads = []rowsLoad{
	{"rows-insert", "an insert among many rows", func(c *rowsClient) error {
		id := c.last.Add(1)
		return c.command("insert", id, id)
	}},
	{"rows-page", "a page by an index among many rows", func(c *rowsClient) error {
		customer := "c" + strconv.Itoa(rand.N(rowsCustomers))
		rows, err := tidelock.Query[[]any](context.Background(), c.Client, "newest", customer)
		return wholePage(len(rows), err)
	}},
	{"rows-change", "a change of an indexed field among many rows", func(c *rowsClient) error {
		return c.command("postpone", 1+rand.N(c.had), 1+rand.N(c.had))
	}},
}

func (c *rowsClient) command(name string, args ...any) error {
	_, err := tidelock.Call[any](context.Background(), c.Client, name, args...)
	return err
}

// start is a starter that first inserts so many rows.
func (l rowsLoad) start(program, dir string, rows int) (runner, func(), error) {
	if err := os.WriteFile(dir+".lua", rowsScript, 0o600); err != nil {
		return nil, func() {}, err
	}
	d, err := deployEach(program, dir, testcluster.GiBFor(rows), false, false, func(int) []string {
		return []string{"--script", dir + ".lua"}
	})
	if err != nil {
		return nil, d.Close, err
	}
	c := &rowsClient{had: rows}
	c.last.Store(int64(rows))
	if c.Client, err = tidelock.Dial(context.Background(), strings.Join(d.apis, ",")); err != nil {
		return nil, d.Close, err
	}
	for done := 0; done < rows && err == nil; done += rowsPerWrite {
		err = c.command("insert", done+1, min(done+rowsPerWrite, rows))
	}
	stop := func() {
		_ = c.Close() // the servers are killed next
		d.Close()
	}
	return meter(d.pids(), func(lap time.Duration) (float64, error) {
		return closedLoop(apiClients, lap, func(int) error { return l.request(c) })
	}), stop, err
}
