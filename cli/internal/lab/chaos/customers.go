package main

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/lab/testcluster"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/transport/tidelock"
)

// shoppingTime is the longest pause of a customer. It keeps the payments below what the slow
// payment service can take.
const shoppingTime = 400 * time.Millisecond

// page is a result of the queries mine and with_status.
type page struct {
	Orders []order `msgpack:"orders"`
	Next   *string `msgpack:"next"`
}

// login returns a client of the present history for an end user.
func (s *shop) login(ctx context.Context, name, role string) (*tidelock.Client, error) {
	token, err := s.providers.token(name, role)
	if err != nil {
		return nil, err
	}
	config := s.cluster.Config()
	config.Credentials, config.Timeout = &core.Credentials{Token: token}, operationTime
	ctx, cancel := context.WithTimeout(ctx, testcluster.Patience)
	defer cancel()
	return tidelock.DialConfig(ctx, config)
}

// open starts the customers of the present history.
func (s *shop) open(ctx context.Context) {
	ctx, cancel := context.WithCancel(context.WithoutCancel(ctx))
	var customers sync.WaitGroup
	s.books.Accepted = map[string]int{}
	for i := range s.options.clients {
		r := s.stream(uint64(1000*(1+len(s.books.Restored)) + i))
		customers.Go(func() { s.customer(ctx, fmt.Sprint("customer", i), r) }) // ended by close
	}
	s.close = func() {
		cancel()
		customers.Wait()
	}
}

// customer places, pays and cancels orders until ctx ends.
func (s *shop) customer(ctx context.Context, name string, r *rand.Rand) {
	c, err := s.login(ctx, name, "customer")
	if err != nil {
		if ctx.Err() == nil {
			s.cluster.finding(fmt.Errorf("log in %s: %w", name, err))
		}
		return
	}
	defer c.Close()
	for testcluster.Sleep(ctx, between(r, 0, shoppingTime)) {
		err := s.visit(ctx, c, name, r)
		if f, ok := errors.AsType[*core.Failure](err); ok && f.Code != "bad_status" &&
			f.Code != "declined" {
			s.cluster.finding(fmt.Errorf("%s: %w", name, err))
			return
		}
	}
}

// visit places an order, or pays or cancels one of the newest, whatever its status.
func (s *shop) visit(ctx context.Context, c *tidelock.Client, name string, r *rand.Rand) error {
	mine, err := tidelock.Query[page](ctx, c, "mine", nil, 3)
	if err != nil {
		return err
	}
	if len(mine.Orders) == 0 || r.IntN(3) == 0 {
		lines := []map[string]any{{"sku": "tea", "count": 1 + r.IntN(3), "cents": 1 + r.IntN(999)}}
		_, err = tidelock.Call[int](ctx, c, "place", fmt.Sprint("order", s.refs.Add(1)), lines)
		return err
	}
	o := mine.Orders[r.IntN(len(mine.Orders))]
	if o.Customer != "app:"+name {
		return &core.Failure{Code: "foreign", Message: "it sees an order of " + o.Customer}
	}
	if r.IntN(10) == 0 {
		_, err = tidelock.Call[any](ctx, c, "cancel", o.ID)
	} else if _, err = tidelock.Call[any](ctx, c, "pay", o.ID); err == nil {
		s.accepting.Lock()
		defer s.accepting.Unlock()
		s.books.Accepted[o.Ref]++
	}
	return err
}

// read returns all orders and the revenue, while nothing changes them. With a status, it returns
// only such orders.
func (s *shop) read(ctx context.Context, statuses ...string) (map[string]order, int, error) {
	c, err := s.login(ctx, "clerk", "staff")
	if err != nil {
		return nil, 0, err
	}
	defer c.Close()
	ctx, cancel := context.WithTimeout(ctx, testcluster.Patience)
	defer cancel()
	if len(statuses) == 0 {
		statuses = []string{"open", "paying", "paid", "cancelled"}
	}
	orders := map[string]order{}
	for _, status := range statuses {
		for p, more := (page{}), true; more; more = p.Next != nil {
			if p, err = tidelock.Query[page](ctx, c, "with_status", status, p.Next, 100); err != nil {
				return nil, 0, fmt.Errorf("list the %s orders: %w", status, err)
			}
			for _, o := range p.Orders {
				orders[o.Ref] = o
			}
		}
	}
	revenue, err := tidelock.Query[int](ctx, c, "revenue")
	return orders, revenue, err
}
