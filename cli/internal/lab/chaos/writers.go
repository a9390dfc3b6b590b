package main

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/tidelock-raft/tidelock/cli/internal/lab/testcluster"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/transport/tidelock"
)

// writerPause is the time between two writes of a writer.
const writerPause = 20 * time.Millisecond

// writer is a client of a run with -moves. Each of its writes has a key of its own.
type writer struct {
	number  int
	machine string
	store   store
	acked   []write
}

type write struct {
	key string
	at  time.Time
}

// store is the client of a machine. get returns the key if put has written it.
type store interface {
	put(ctx context.Context, key string) error
	get(ctx context.Context, key string) (string, error)
	Close() error
}

func (t *tour) newWriter(ctx context.Context, number int) (w *writer, err error) {
	w = &writer{number: number, machine: t.names[number%len(t.names)]}
	config := t.cluster.Config()
	config.Machine = w.machine
	switch w.machine {
	case "redis":
		w.store = &redisStore{cluster: t.cluster, turn: number}
		return w, nil
	case "orders":
		config.Credentials = new(core.Credentials)
		if config.Credentials.Token, err = t.providers.token(fmt.Sprint("u", number), ""); err != nil {
			return nil, err
		}
	}
	c, err := tidelock.DialConfig(ctx, config)
	w.store = (keyStore{c})
	if w.machine == "orders" {
		w.store = orderStore{c}
	}
	return w, err
}

func (w *writer) run(ctx context.Context) {
	for n := 0; testcluster.Sleep(ctx, writerPause); n++ {
		key := fmt.Sprintf("w%d.%d", w.number, n)
		if w.store.put(context.WithoutCancel(ctx), key) == nil {
			w.acked = append(w.acked, write{key, time.Now()})
		}
	}
}

// appendTimes appends when writes were acknowledged between two times.
func (w *writer) appendTimes(dst []time.Time, begin, end time.Time) []time.Time {
	for _, a := range w.acked {
		if a.at.After(begin) && a.at.Before(end) {
			dst = append(dst, a.at)
		}
	}
	return dst
}

// verify reads the acknowledged writes, and closes the client.
func (w *writer) verify(ctx context.Context) error {
	defer w.store.Close()
	for _, a := range w.acked {
		if got, err := w.store.get(ctx, a.key); got != a.key {
			return fmt.Errorf("machine %s, key %s: got %q, %v", w.machine, a.key, got, err)
		}
	}
	if len(w.acked) == 0 {
		return fmt.Errorf("machine %s has acknowledged no write of client %d", w.machine, w.number)
	}
	return nil
}

type keyStore struct{ *tidelock.Client }

func (s keyStore) put(ctx context.Context, key string) error {
	_, err := tidelock.Call[any](ctx, s.Client, "put", key, key)
	return err
}

func (s keyStore) get(ctx context.Context, key string) (string, error) {
	return tidelock.Query[string](ctx, s.Client, "get", key)
}

type orderStore struct{ *tidelock.Client }

func (s orderStore) put(ctx context.Context, ref string) error {
	lines := []map[string]any{{"sku": "tea", "count": 1, "cents": 350}}
	_, err := tidelock.Call[int](ctx, s.Client, "place", ref, lines)
	return err
}

func (s orderStore) get(ctx context.Context, ref string) (string, error) {
	o, err := tidelock.Query[order](ctx, s.Client, "find", ref)
	return o.Ref, err
}

// redisStore is a client of Redis. After an error it goes to the next node.
type redisStore struct {
	cluster *cluster
	client  *redis.Client // nil: none is connected
	turn    int
}

func (s *redisStore) connected() *redis.Client {
	if s.client == nil {
		members := s.cluster.Members()
		s.turn++
		s.client = redis.NewClient(&redis.Options{
			Addr: members[s.turn%len(members)].API, Password: s.cluster.token, MaxRetries: -1,
			DialerRetries: 1, ReadTimeout: operationTime,
		})
	}
	return s.client
}

func (s *redisStore) put(ctx context.Context, key string) error {
	if err := s.connected().Set(ctx, key, key, 0).Err(); err != nil {
		return errors.Join(err, s.Close())
	}
	return nil
}

func (s *redisStore) get(ctx context.Context, key string) (string, error) {
	return s.connected().Get(ctx, key).Result()
}

// Close closes the connection.
func (s *redisStore) Close() (err error) {
	if s.client != nil {
		err, s.client = s.client.Close(), nil
	}
	return err
}
