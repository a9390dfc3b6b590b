package system

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"github.com/redis/rueidis"
)

// Redis is a single server without replication, as a reference.
var Redis = System{
	Name: "redis (one node)", Machine: "Lua",
	Setup:      "no replicas, appendfsync always, no snapshots, scripts by EVALSHA, pipelined by rueidis",
	OwnCluster: startRedis,
}

const (
	redisScript         = `redis.call("SET", KEYS[1], ARGV[1]) return "OK"`
	redisTransferScript = `local have = tonumber(redis.call("GET", KEYS[1]) or 1000000)
if have < 1 then return redis.error_reply("the balance is too low") end
redis.call("SET", KEYS[1], have - 1)
redis.call("SET", KEYS[2], (redis.call("GET", KEYS[2]) or 1000000) + 1)
redis.call("XADD", KEYS[3], "MAXLEN", "~", 4096, "*", "from", KEYS[1], "to", KEYS[2], "amount", 1)
return "OK"`
	redisTotalScript = `local sum = 0
for _, balance in ipairs(redis.call("MGET", unpack(KEYS))) do sum = sum + (balance or 1000000) end
return sum`
	redisBatchScript = `for i = 1, #KEYS do redis.call("SET", KEYS[i], ARGV[i]) end return "OK"`
)

type redis struct {
	rueidis.Client
	server   *exec.Cmd
	put      *rueidis.Lua
	putAll   *rueidis.Lua
	transfer *rueidis.Lua
	total    *rueidis.Lua
}

func startRedis(dir string) (Target, []int, error) {
	program, err := exec.LookPath("redis-server")
	if err != nil {
		return nil, nil, errors.New("redis-server is not installed")
	}
	address, err := freeAddress()
	if err != nil {
		return nil, nil, err
	}
	_, port, err := net.SplitHostPort(address)
	if err != nil {
		return nil, nil, err
	}
	if dir, err = filepath.Abs(dir); err != nil {
		return nil, nil, err
	}
	server := exec.Command(program, "--bind", "127.0.0.1", "--port", port, "--dir", dir,
		"--appendonly", "yes", "--appendfsync", "always", "--save", "")
	if err := server.Start(); err != nil {
		return nil, nil, err
	}
	r := &redis{
		server: server, put: rueidis.NewLuaScript(redisScript),
		putAll: rueidis.NewLuaScript(redisBatchScript), total: rueidis.NewLuaScript(redisTotalScript),
		transfer: rueidis.NewLuaScript(redisTransferScript),
	}
	for range 3000 { // until it has loaded its data
		r.Client, err = rueidis.NewClient(rueidis.ClientOption{
			InitAddress: []string{address}, DisableCache: true,
		})
		if err == nil {
			return r, []int{server.Process.Pid}, nil
		}
		time.Sleep(10 * time.Millisecond)
	}
	return nil, nil, errors.Join(fmt.Errorf("redis-server at %s: %w", strconv.Quote(address), err),
		server.Process.Kill(), server.Wait())
}

// Put implements Target.
func (r *redis) Put(key string, value []byte) Future {
	return Lazy(func() error {
		reply := r.put.Exec(context.Background(), r.Client, []string{key},
			[]string{rueidis.BinaryString(value)})
		return reply.Error()
	})
}

// PutAll implements Target.
func (r *redis) PutAll(b Batch) Future {
	if from, to, ok := b.Transfers(); ok {
		return Lazy(func() error {
			keys := []string{accountPrefix + string(from), accountPrefix + string(to), "events"}
			return r.transfer.Exec(context.Background(), r.Client, keys, nil).Error()
		})
	}
	var keys, values []string
	for len(b) > 0 {
		key, value, rest, ok := b.Next()
		if !ok {
			return failed{errCommand}
		}
		keys, values = append(keys, string(key)), append(values, rueidis.BinaryString(value))
		b = rest
	}
	return Lazy(func() error {
		return r.putAll.Exec(context.Background(), r.Client, keys, values).Error()
	})
}

// Holds implements Holder.
func (r *redis) Holds(key string) bool { return r.Get(key).Wait() == nil }

// Snapshot implements Snapshotter: a copy of the process rewrites the log from the present state.
func (r *redis) Snapshot() error {
	ctx, cancel := context.WithTimeout(context.Background(), snapshotPatience)
	defer cancel()
	if err := r.Do(ctx, r.B().Bgrewriteaof().Build()).Error(); err != nil {
		return err
	}
	for ctx.Err() == nil {
		info, err := r.Do(ctx, r.B().Info().Section("persistence").Build()).ToString()
		if err != nil {
			return err
		}
		if strings.Contains(info, "aof_rewrite_in_progress:0") &&
			strings.Contains(info, "aof_rewrite_scheduled:0") {
			return nil
		}
		time.Sleep(10 * time.Millisecond)
	}
	return ctx.Err()
}

// Get implements Target.
func (r *redis) Get(key string) Future {
	if _, ok := totals(key); ok {
		keys := strings.Split(strings.ReplaceAll(key, ",", ","+accountPrefix), ",")[1:]
		return Lazy(func() error { return r.total.Exec(context.Background(), r.Client, keys, nil).Error() })
	}
	return Lazy(func() error {
		return r.Do(context.Background(), r.B().Get().Key(key).Build()).Error()
	})
}

// Close implements Target.
func (r *redis) Close() error {
	r.Client.Close()
	err := r.server.Process.Kill()
	_ = r.server.Wait() // returns an error because the process was killed
	return err
}
