package main

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"strings"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/tidelock-raft/tidelock/cli/internal/lab/testcluster"
	"github.com/tidelock-raft/tidelock/core"
)

// With -redis, the clients are those of go-redis. They use locks with fencing tokens,
// sliding-window limiters and queues of delayed jobs, all made of plain commands.
var redisKinds = [len(kinds)]string{"lock", "limiter", "queue"}

const (
	lockTime   = time.Second // after which a lock expires
	windowTime = time.Second // of a limiter, and the longest delay of a job
)

// redisClient runs one client until ctx ends. After an error it goes to another node.
func (w *workload) redisClient(ctx context.Context, number int) {
	r := rand.New(rand.NewPCG(w.options.seed, uint64(1000+number)))
	connect := func() *redis.Client {
		members := w.cluster.Members()
		return dialRedis(members[r.IntN(len(members))].API, 2+number%2)
	}
	c, last := connect(), operation{}
	defer func() { _ = c.Close() }()
	for n := 0; testcluster.Sleep(ctx, between(r, 0, thinkingTime)); n++ {
		kind, slot := r.IntN(len(kinds)), r.IntN(slots)
		o := w.drawRedis(r, kind, slot, fmt.Sprintf("%d.%d", number, n))
		if last.Kind == "acquire" && strings.HasSuffix(last.Result, last.Member) && r.IntN(8) > 0 {
			o = operation{Kind: "release", Key: last.Key, Member: last.Member}
		}
		o.Client, o.Session = number, true
		w.doRedis(context.WithoutCancel(ctx), c, &o)
		if o.Fate == Unknown { // a key with many of them would take too long to check
			w.used[kind][slot].Add(keyLife / 2)
		}
		if o.Fate != Acked {
			_ = c.Close()
			c = connect()
		}
		w.record(o)
		last = o
	}
}

// dialRedis returns a client that repeats nothing by itself.
func dialRedis(address string, protocol int) *redis.Client {
	return redis.NewClient(&redis.Options{
		Addr: address, Protocol: protocol, MaxRetries: -1, DialerRetries: 1, ReadTimeout: operationTime,
	})
}

func (w *workload) drawRedis(r *rand.Rand, kind, slot int, id string) operation {
	o := operation{
		Key:  fmt.Sprintf("%s%d.%d", redisKinds[kind], slot, w.used[kind][slot].Add(1)/keyLife),
		Time: (windowTime + w.now()).Milliseconds(),
	}
	switch {
	case r.IntN(4) == 0:
		return redisRead(o.Key)
	case redisKinds[kind] == "lock":
		o.Kind = "acquire"
	case redisKinds[kind] == "limiter":
		o.Kind = "hit"
	case r.IntN(2) == 0:
		o.Kind = "claim"
	default:
		o.Kind, o.Time = "schedule", o.Time+r.Int64N(windowTime.Milliseconds())
	}
	o.Member = sortable(o.Time) + id
	return o
}

// sortable returns the beginning of a member, by which members sort like their scores.
func sortable(ms int64) string { return fmt.Sprintf("%010d-", ms) }

// redisRead returns the query for the state of a key.
func redisRead(key string) operation {
	if strings.HasPrefix(key, "lock") {
		return operation{Kind: "token", Key: key, Level: core.Linearizable}
	}
	return operation{Kind: "members", Key: key, Level: core.Linearizable}
}

// doRedis runs an operation once.
func (w *workload) doRedis(ctx context.Context, c *redis.Client, o *operation) {
	o.Call = w.now()
	result, err := sendRedis(ctx, c, o)
	o.Return = w.now()
	o.end(result, err)
}

// end sets the fate and the result of an operation from the reply of go-redis.
func (o *operation) end(result any, err error) {
	network, _ := errors.AsType[*net.OpError](err)
	switch {
	case err == nil || err == redis.Nil:
		o.Fate, o.Result = Acked, text(result)
	case redis.HasErrorPrefix(err, "TRYAGAIN") || network != nil && network.Op == "dial":
		o.Fate, o.Error = Refused, err.Error()
	default:
		o.Fate, o.Error = Unknown, err.Error()
	}
}

func sendRedis(ctx context.Context, c *redis.Client, o *operation) (any, error) {
	p, fence := c.TxPipeline(), o.Key+":token"
	var shown []*redis.Cmd
	switch o.Kind {
	case "token":
		return c.Do(ctx, "GET", fence).Result()
	case "members":
		return c.Do(ctx, "ZRANGE", o.Key, 0, -1).Result()
	case "schedule":
		return c.Do(ctx, "ZADD", o.Key, o.Time, o.Member).Result()
	case "release":
		return release(ctx, c, o.Key, o.Member)
	case "acquire":
		p.SetNX(ctx, o.Key, o.Member, lockTime)
		shown = append(shown, p.Do(ctx, "INCR", fence), p.Do(ctx, "GET", o.Key))
	case "hit":
		p.Do(ctx, "ZREMRANGEBYSCORE", o.Key, "-inf", o.Time-windowTime.Milliseconds())
		p.Do(ctx, "ZADD", o.Key, o.Time, o.Member)
		shown = append(shown, p.Do(ctx, "ZCARD", o.Key))
	case "claim":
		shown = append(shown, p.Do(ctx, "ZRANGEBYSCORE", o.Key, "-inf", o.Time))
		p.Do(ctx, "ZREMRANGEBYSCORE", o.Key, "-inf", o.Time)
	}
	_, err := p.Exec(ctx)
	var results []any
	for _, command := range shown {
		results = append(results, command.Val())
	}
	return results, err
}

// release deletes a lock if it still has this owner.
func release(ctx context.Context, c *redis.Client, key, owner string) (deleted bool, err error) {
	err = c.Watch(ctx, func(tx *redis.Tx) error {
		if holder, err := tx.Get(ctx, key).Result(); err != nil || holder != owner {
			return err
		}
		p := tx.TxPipeline()
		p.Del(ctx, key)
		_, err := p.Exec(ctx)
		deleted = err == nil
		return err
	}, key)
	if errors.Is(err, redis.TxFailedErr) {
		err = nil
	}
	return deleted, err
}
