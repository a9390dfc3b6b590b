package main

import (
	"cmp"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"
)

// The data of a shop.
const (
	accounts  = 100_000
	customers = 1000
	pageRows  = 20
)

// shopLoad is a load on a shop.
type shopLoad struct {
	key, name string
	clients   int
	request   func(*shop) error // nil: the page over HTTP, which only Tidelock has
}

var shopLoads = []shopLoad{
	{"transfer-16", "a transfer, 16 clients", 16, (*shop).transfer},
	{"transfer", "**a transfer, 256 clients**", 256, (*shop).transfer},
	{"order", "an order with two indexes, 256 clients", 256, (*shop).place},
	{"page", "the newest 20 orders of a customer, 256 clients", 256,
		func(s *shop) error { return wholePage(s.page(account(customers))) }},
	{"page-structs", "the same, decoded into structs", 256,
		func(s *shop) error { return wholePage(s.structPage(account(customers))) }},
	{"page-http", "the same over HTTP, 256 connections", apiClients, nil},
}

// account returns one of the first n accounts.
func account(n int) string { return accountAt(rand.N(n)) }

func accountAt(i int) string { return "account" + strconv.Itoa(i) }

func (s *shop) transfer() error {
	return s.command("transfer", account(accounts), account(accounts), 1)
}

func (s *shop) place() error { return s.command("place", account(customers), "tea", 1) }

func wholePage(rows int, err error) error {
	if err == nil && rows != pageRows {
		return fmt.Errorf("a page has %d rows, want %d", rows, pageRows)
	}
	return err
}

// runner returns the runner of a load. Its clients run for a quarter of a lap before they are
// measured, and the replicas catch up before and after the lap.
func (s *shop) runner(l shopLoad) runner {
	load := s.pagesOverHTTP
	if l.request != nil {
		load = func(d time.Duration) (float64, error) {
			return closedLoop(l.clients, d, func(int) error { return l.request(s) })
		}
	}
	return func(d time.Duration) (o outcome, err error) {
		if _, err = load(d / 4); err == nil {
			err = s.settle()
		}
		if err == nil {
			o, err = meter(s.pids(), load)(d)
		}
		return o, errors.Join(err, s.settle())
	}
}

// stock gives each account a balance, and each customer a page of orders.
func (s *shop) stock() error {
	errs := make([]error, customers)
	var all sync.WaitGroup
	for i := range errs {
		all.Go(func() { // ends with its last command
			for n := 2 * i; n < accounts && errs[i] == nil; n += 2 * customers {
				errs[i] = s.command("transfer", accountAt(n), accountAt(n+1), 1)
			}
			for n := 0; n < pageRows && errs[i] == nil; n++ {
				errs[i] = s.command("place", accountAt(i), "tea", 1)
			}
		})
	}
	all.Wait()
	return cmp.Or(errs...)
}

func (s *shop) pagesOverHTTP(d time.Duration) (float64, error) {
	var urls strings.Builder
	for i := range customers {
		fmt.Fprintf(&urls, "http://%s/v1/queries/newest?customer=%s\n", s.leader, accountAt(i))
	}
	file := filepath.Join(s.dir, "urls")
	if err := os.WriteFile(file, []byte(urls.String()), 0o600); err != nil {
		return 0, err
	}
	n, err := h2load(d, "--h1", "-i", file)
	return float64(n) / d.Seconds(), err
}

// closedLoop has each client repeat a request for a time, and returns the requests a second.
func closedLoop(clients int, d time.Duration, request func(client int) error) (float64, error) {
	var done atomic.Int64
	var isOver atomic.Bool
	var all sync.WaitGroup
	errs, began := make([]error, clients), time.Now()
	defer time.AfterFunc(d, func() { isOver.Store(true) }).Stop()
	for i := range errs {
		all.Go(func() { // ends with the time, or its first error
			for ; errs[i] == nil && !isOver.Load(); done.Add(1) {
				errs[i] = request(i)
			}
		})
	}
	all.Wait()
	return float64(done.Load()) / time.Since(began).Seconds(), cmp.Or(errs...)
}
