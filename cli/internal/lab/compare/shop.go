package main

import (
	"context"
	"crypto/rand"
	_ "embed" // the scripts
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"github.com/tarantool/go-tarantool/v3"

	"github.com/tidelock-raft/tidelock/transport/tidelock"
)

var (
	//go:embed shop/tidelock.lua
	tidelockShopScript []byte
	//go:embed shop/tarantool.lua
	tarantoolShopScript []byte
)

// shop is a small application on three servers, and one client of it with its defaults.
type shop struct {
	*deployment

	command    func(name string, args ...any) error
	page       func(customer string) (rows int, err error) // decoded as any
	structPage func(customer string) (rows int, err error)
	settle     func() error // waits until the replicas have every write
	disconnect func() error
}

// Close ends the client and the servers.
func (s *shop) Close() {
	if s.disconnect != nil {
		_ = s.disconnect() // the servers are killed next
	}
	s.deployment.Close()
}

// openTidelockShop starts a shop in a new directory. It has to be closed even after an error.
func openTidelockShop(program, dir string) (*shop, error) {
	script, err := filepath.Abs(dir + ".lua")
	if err := errors.Join(err, os.WriteFile(script, tidelockShopScript, 0o600)); err != nil {
		return &shop{deployment: new(deployment)}, err
	}
	d, err := deploy(program, dir, false, false, "--script", script)
	s := &shop{deployment: d, settle: func() error { return nil }}
	if err != nil {
		return s, err
	}
	ctx := context.Background()
	c, err := tidelock.Dial(ctx, strings.Join(d.apis, ","))
	if err != nil {
		return s, err
	}
	type row struct {
		Key   int `msgpack:"key"`
		Value struct {
			Customer string `msgpack:"customer"`
			Placed   int    `msgpack:"placed"`
			State    string `msgpack:"state"`
			Item     string `msgpack:"item"`
			Count    int    `msgpack:"count"`
		} `msgpack:"value"`
	}
	s.disconnect = c.Close
	s.command = func(name string, args ...any) error {
		_, err := tidelock.Call[any](ctx, c, name, args...)
		return err
	}
	s.page = func(customer string) (int, error) {
		result, err := tidelock.Query[any](ctx, c, "newest", customer)
		rows, _ := result.([]any)
		return len(rows), err
	}
	s.structPage = func(customer string) (int, error) {
		rows, err := tidelock.Query[[]row](ctx, c, "newest", customer)
		return len(rows), err
	}
	return s, nil
}

// openTarantoolShop is openTidelockShop for Tarantool.
func openTarantoolShop(dir string) (*shop, error) {
	s := &shop{deployment: &deployment{program: "tarantool", dir: dir}}
	c, err := s.startTarantool()
	if err != nil {
		return s, err
	}
	type row struct {
		ID          int
		Customer    string
		Placed      int
		State, Item string
		Count       int
	}
	call := func(name string, args ...any) tarantool.Future {
		return c.Do(tarantool.NewCallRequest(name).Args(args))
	}
	s.command = func(name string, args ...any) error {
		_, err := call(name, args...).Get()
		return err
	}
	s.page = func(customer string) (int, error) {
		results, err := call("newest", customer).Get()
		if len(results) != 1 {
			return 0, err
		}
		rows, _ := results[0].([]any)
		return len(rows), err
	}
	s.structPage = func(customer string) (int, error) {
		var results [1][]row
		err := call("newest", customer).GetTyped(&results)
		return len(results[0]), err
	}
	s.settle = func() error {
		return await(func() bool {
			var n [1]int
			return c.Do(tarantool.NewCallRequest("replicas")).GetTyped(&n) == nil && n[0] == 2
		})
	}
	return s, s.settle()
}

// startTarantool starts a leader and two replicas, and connects to the leader.
func (s *shop) startTarantool() (c *tarantool.Connection, err error) {
	addresses, err := freeAddresses(3)
	if err := errors.Join(err, os.Mkdir(s.dir, 0o700)); err != nil {
		return nil, err
	}
	if err := os.WriteFile(filepath.Join(s.dir, "shop.lua"), tarantoolShopScript, 0o600); err != nil {
		return nil, err
	}
	dialer := tarantool.NetDialer{Address: addresses[0], User: "shop", Password: rand.Text()}
	s.env = []string{"SHOP_PASSWORD=" + dialer.Password}
	all := s.dir
	for i, address := range addresses {
		s.dir = filepath.Join(all, strconv.Itoa(i))
		if err := os.Mkdir(s.dir, 0o700); err != nil {
			return nil, err
		}
		if err := s.start("../shop.lua "+address, addresses[:min(i, 1)]...); err != nil {
			return nil, fmt.Errorf("start the program of the package tarantool: %w", err)
		}
		if i > 0 {
			continue
		}
		if err = s.await(func() error { c, err = connectTarantool(dialer); return err }); err != nil {
			return nil, fmt.Errorf("connect to Tarantool: %w", err)
		}
		s.disconnect = c.Close
	}
	return c, nil
}

// connectTarantool fails until the leader has given its user the rights that replicas need.
func connectTarantool(dialer tarantool.NetDialer) (*tarantool.Connection, error) {
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	c, err := tarantool.Connect(ctx, dialer, tarantool.Opts{})
	if err != nil {
		return nil, err
	}
	if _, err := c.Do(tarantool.NewCallRequest("replicas")).Get(); err != nil {
		return nil, errors.Join(err, c.Close())
	}
	return c, nil
}
