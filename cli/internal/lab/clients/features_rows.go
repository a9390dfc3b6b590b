package main

import (
	"fmt"
	"iter"
	"math/rand/v2"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/protobuf/types/known/structpb"

	"github.com/tidelock-raft/tidelock/cli/internal/lab/testcluster"
	"github.com/tidelock-raft/tidelock/transport/api/apipb"
)

const (
	orders   = 100_000 // rows
	watchers = 500
	tenants  = 200
	sent     = 2000 // outgoing requests of one command

	isDelay, isCost = "delay", "cost"
	byRedis, byPG   = "Redis", "PostgreSQL"
)

// features yields the rows that are wanted. Each part sets up what it needs, and the later ones add
// machines.
func (s *showroom) features(isWanted func(name string) bool) iter.Seq[feature] {
	return func(yield func(feature) bool) {
		for _, part := range []func() []feature{
			func() []feature { return []feature{s.idling("three idle nodes")} },
			s.streams, s.commandsOfRedis, s.rows, s.jobs, s.starts,
		} {
			for _, f := range part() {
				if isWanted(f.name) && !yield(f) {
					return
				}
			}
		}
		if name := fmt.Sprintf("three idle nodes with %d machines", tenants); isWanted(name) {
			s.createTenants()
			yield(s.idling(name))
		}
	}
}

func (s *showroom) idling(name string) feature {
	rest := func(servers func() []int) gauge {
		return func() float64 {
			time.Sleep(s.lap) // until all is idle
			before := testcluster.ProcessorTime(servers()...)
			time.Sleep(4 * s.lap)
			used := max(testcluster.ProcessorTime(servers()...)-before, testcluster.Tick)
			return used.Seconds() / (4 * s.lap).Seconds()
		}
	}
	return feature{name, "cost of a second", byRedis, rest(s.nodePIDs), rest(s.redisPIDs)}
}

func (s *showroom) createTenants() {
	const parallel = 8
	c := exec.CommandContext(s.ctx, "sh", "-c", fmt.Sprintf(
		`seq %d | xargs -P %d -I N "$0" machine create tN --script kv`, tenants, parallel), s.program)
	c.Env = append(c.Environ(), "RAFT_ENDPOINTS="+s.at, "RAFT_TIMEOUT=1m")
	must(output(c))
}

func (s *showroom) streams() []feature {
	s.create("redis", "redis")
	node, redis, machine := s.dial(s.at), s.dial(s.redisAt), s.dial(s.at)
	publish := func(mark string) { node.post("/v1/commands/publish", `["`+mark+`"]`) }
	publishAtRedis := func(mark string) { redis.exchange(resp("PUBLISH", "news", mark)) }
	// beside returns a gauge that runs while n streams are open.
	beside := func(at string, n int, request func(i int) string, with func([]*wire) gauge) gauge {
		return func() float64 {
			streams := make([]*wire, n)
			for i := range streams {
				streams[i] = s.dial(at)
				defer streams[i].Close()
				streams[i].open(request(i))
			}
			return with(streams)()
		}
	}
	news := func(int) string { return "GET /v1/watch/news HTTP/1.1\r\nHost: 127.0.0.1\r\n\r\n" }
	others := func(i int) string { return strings.Replace(news(i), "news", fmt.Sprint("t", i), 1) }
	subscribe := func(int) string { return resp("SUBSCRIBE", "news") }
	slowWrites := func([]*wire) gauge {
		return s.cost(s.nodePIDs, 1, func() { publish("x"); time.Sleep(2 * time.Millisecond) })
	}
	fanOut := func(servers func() []int, publish func(string)) func([]*wire) gauge {
		return func(all []*wire) gauge {
			return s.cost(servers, watchers, func() { deliver(publish, all) })
		}
	}
	blpop := func(giver *wire, at string) gauge {
		return s.blocked(at, resp("BLPOP", "jobs", 20), func(mark string) {
			giver.exchange(resp("LPUSH", "jobs", mark))
		})
	}
	const take = "POST /v1/commands/take HTTP/1.1\r\nHost: 127.0.0.1\r\nRaft-Wait: 20s\r\n" +
		"Content-Length: 0\r\n\r\n"
	return []feature{
		{"an event reaches its watcher", isDelay, "the call alone",
			beside(s.at, 1, news, func(all []*wire) gauge {
				return s.delay(func() time.Duration { return timed(func() { deliver(publish, all) }) })
			}), s.delay(func() time.Duration { return timed(func() { publish("x") }) })},
		{"a waiting command gets a job", isDelay, "`BLPOP` of Redis", s.blocked(s.at, take,
			func(mark string) { node.post("/v1/commands/give", `["`+mark+`"]`) }), blpop(redis, s.redisAt)},
		{"`BLPOP` gets a job", isDelay, byRedis, blpop(machine, s.at), blpop(redis, s.redisAt)},
		{"a write beside 500 watchers of other topics", isCost, "without them",
			beside(s.at, watchers, others, slowWrites), beside(s.at, 0, others, slowWrites)},
		{"a delivery to one of 500 watchers", isCost, byRedis,
			beside(s.at, watchers, news, fanOut(s.nodePIDs, publish)),
			beside(s.redisAt, watchers, subscribe, fanOut(s.redisPIDs, publishAtRedis))},
	}
}

// deliver publishes a new mark, and waits until all streams have it.
func deliver(publish func(mark string), streams []*wire) {
	mark := fmt.Sprintf("mark%d.", rand.Uint32())
	publish(mark)
	for _, w := range streams {
		w.await(mark)
	}
}

// blocked returns the gauge for the time from give to a client that has sent a blocking request.
func (s *showroom) blocked(at, request string, give func(mark string)) gauge {
	return func() float64 {
		worker := s.dial(at)
		defer worker.Close()
		return s.delay(func() time.Duration {
			worker.send(request)
			time.Sleep(20 * time.Millisecond)
			return timed(func() { deliver(give, []*wire{worker}) })
		})()
	}
}

func (s *showroom) commandsOfRedis() (all []feature) {
	const keys, value = 10_000, "vvvvvvvvvvvvvvvvvvvv"
	megabyte := strings.Repeat("U", 1_000_000)
	fill := []string{resp("SET", "bits", megabyte), resp("SET", "count", megabyte)}
	for i := range keys {
		fill = append(fill, resp("SET", fmt.Sprint("k", i), value), resp("RPUSH", "list", i*7919%keys),
			resp("HSET", "small", fmt.Sprint("f", i%20), value))
	}
	ours, theirs := s.dial(s.at), s.dial(s.redisAt)
	ours.exchange(strings.Join(fill, ""))
	theirs.exchange(strings.Join(fill, ""))
	for _, c := range []struct {
		name    string
		n       int
		command func(i int) string
	}{
		{"`MULTI` of 3 writes", 100, func(i int) string {
			return resp("MULTI") + resp("INCR", "a") + resp("EXPIRE", "a", 99) +
				resp("SET", fmt.Sprint("k", i), value) + resp("EXEC")
		}},
		{"`SETBIT` in 1 MB", 100, func(i int) string { return resp("SETBIT", "bits", i*700, i/7%2) }},
		{"`APPEND` to 1 MB", 100, func(int) string { return resp("APPEND", "bits", "vvvv") }},
		{"`HGETALL` of 20", 100, func(int) string { return resp("HGETALL", "small") }},
		{"`LPUSH` and `RPOP`", 100, func(int) string {
			return resp("LPUSH", "queue", value) + resp("RPOP", "queue")
		}},
		{"`BITCOUNT` of 1 MB", 1, func(int) string { return resp("BITCOUNT", "count") }},
		{"`KEYS *77` among 10,000", 1, func(int) string { return resp("KEYS", "*77") }},
		{"`SORT` of 10,000", 1, func(int) string { return resp("SORT", "list", "LIMIT", 0, 10) }},
	} {
		pipeline := func(w *wire) func() {
			return func() {
				var text strings.Builder
				for range c.n {
					text.WriteString(c.command(rand.IntN(keys)))
				}
				w.exchange(text.String())
			}
		}
		all = append(all, feature{c.name, isCost, byRedis, s.cost(s.nodePIDs, c.n, pipeline(ours)),
			s.cost(s.redisPIDs, c.n, pipeline(theirs))})
	}
	return all
}

// ordersSchema has the rows of features.lua. It needs their number.
const ordersSchema = `create table orders (id int primary key, customer int, item text, cents int,
  note text);
insert into orders select i, i * 7919 %% 5000, 'item-' || i * 31 %% 900,
  i::bigint * 104729 %% 99999, 'note ' || i || ' for the order, by phone'
  from generate_series(1, %d) i;
create table kv as select 'user/' || id as k, note as v from orders; create index on kv (k);
set max_parallel_maintenance_workers = 0`

func (s *showroom) rows() []feature {
	s.create("kv", "kv")
	s.inPython("sql", fmt.Sprintf(ordersSchema, orders))
	node := s.dial(s.at)
	for first := 1; first <= orders; first += 1000 {
		node.post("/v1/commands/fill", fmt.Sprintf("[%d,1000]", first))
	}
	for i := range 1000 {
		node.post("/v1/machines/kv/commands/put",
			fmt.Sprintf(`["user/%d","note %[1]d for the order, by phone"]`, i))
	}
	conn := must(grpc.NewClient(s.at, grpc.WithTransportCredentials(insecure.NewCredentials())))
	s.closers = append(s.closers, func() { _ = conn.Close() })
	request := &apipb.Request{Name: "rows", Args: []*structpb.Value{structpb.NewNumberValue(1000)}}
	inSQL := func(units int, text string) gauge {
		return s.cost(s.postgresPIDs, units, func() { s.inPython("sql", text) })
	}
	selected := inSQL(1000, "select * from orders order by id limit 1000")
	const perRow = "cost of a row"
	return []feature{
		{"1,000 rows in Python", perRow, byPG,
			s.cost(s.nodePIDs, 1000, func() { s.inPython("rows") }), selected},
		{"1,000 rows through gRPC", perRow, byPG, s.cost(s.nodePIDs, 1000, func() {
			must(apipb.NewMachineClient(conn).Query(s.ctx, request))
		}), selected},
		{"a page of 1,000 keys by HTTP", perRow, byPG, s.cost(s.nodePIDs, 1000, func() {
			node.post("/v1/machines/kv/queries/list", `["user/"]`)
		}), inSQL(1000, "select * from kv order by k limit 1000")},
		{"building an index of 100,000 rows", perRow, byPG, s.indexing(),
			inSQL(orders, "drop index if exists item; create index item on orders (item, cents)")},
	}
}

// indexing returns the gauge for a push that adds an index.
func (s *showroom) indexing() gauge {
	text, version := string(must(os.ReadFile(s.script()))), 1
	push := func(index string) {
		version++
		path := filepath.Join(s.dir, "next.lua")
		next := strings.NewReplacer("version = 1", fmt.Sprint("version = ", version),
			"--[[INDEX]]", index).Replace(text)
		check(os.WriteFile(path, []byte(next), 0o600))
		s.tidelock("script", "push", path)
	}
	return s.cost(s.nodePIDs, orders, func() {
		push(`, item = { "item", "cents" }`)
		push("")
	})
}

const jobsSchema = `create table jobs (id bigserial primary key, priority int default 0,
  attempts int default 0, due timestamptz, payload float8);
create index on jobs (priority desc, id) where due is null; create index on jobs (due)`

func (s *showroom) jobs() []feature {
	s.create("queue", must(filepath.Abs("examples/queue/queue.lua")))
	s.inPython("sql", jobsSchema)
	queue := func(what, system string) gauge {
		return func() float64 {
			s.inPython("sql", "truncate jobs")
			return s.inPython(what, system, 2*s.lap.Seconds())
		}
	}
	const peer = "PostgreSQL, `SKIP LOCKED` and `NOTIFY`"
	return []feature{
		{"a [queue](../clients/queue.md) with 50 busy workers", "time for each job", peer,
			queue("rate", "tidelock"), queue("rate", "postgres")},
		{"a push reaches one of 50 blocked workers", isDelay, peer,
			queue("delay", "tidelock"), queue("delay", "postgres")},
		{"a lock passes to a waiter", isDelay, "an advisory lock in `psql`",
			s.handover(s.program + " lock L --endpoints " + s.at + " --on-machine kv -- sh job.sh"),
			s.handover(s.options.postgres + "/psql -d '" + s.postgres.url +
				`' -c 'select pg_advisory_lock(1)' -c '\! sh job.sh'`)},
		{"an outgoing request", isCost, "a bare client in Go", s.cost(s.nodePIDs, sent, s.sendAll),
			s.cost(func() []int { return nil }, sent, s.postAll)},
	}
}

// handover returns the gauge for the time for which a lock is free, while five jobs wait for it.
func (s *showroom) handover(command string) gauge {
	const job = "date +%s.%N >>held; sleep 0.4; date +%s.%N >>held"
	return func() float64 {
		c := exec.CommandContext(s.ctx, "sh", "-c", "echo '"+job+"' >job.sh; : >held; "+
			"for i in 1 2 3 4 5; do "+command+" >/dev/null & done; wait; cat held")
		c.Dir = s.dir
		var free []float64
		for times := strings.Fields(must(output(c)))[1:]; len(times) > 1; times = times[2:] {
			from := must(strconv.ParseFloat(times[0], 64))
			free = append(free, must(strconv.ParseFloat(times[1], 64))-from)
		}
		return median(free)
	}
}

// sendAll has the script send requests, and waits for their answers.
func (s *showroom) sendAll() {
	leader := must(s.cluster.AwaitLeader(s.ctx))
	answers := func() int { return must(ask(s.ctx, leader, "queries/answers", "[]")) }
	want := answers() + sent
	must(ask(s.ctx, leader, "commands/send", fmt.Sprintf("[%d]", sent)))
	for answers() < want {
		time.Sleep(20 * time.Millisecond)
	}
}

// postAll sends as many requests as sendAll, with the parallelism of a node.
func (s *showroom) postAll() {
	const parallel = 16
	pooled := &http.Client{Transport: &http.Transport{MaxIdleConnsPerHost: parallel}}
	defer pooled.CloseIdleConnections()
	var all sync.WaitGroup
	for range parallel {
		all.Go(func() {
			for range sent / parallel {
				response, err := pooled.Post("http://"+s.mockAt, "text/plain", strings.NewReader(`{"n":1}`))
				if err == nil { // else the floor is too low
					drain(response)
				}
			}
		})
	}
	all.Wait()
}

func (s *showroom) starts() []feature {
	first := func(start func(port int) server) gauge {
		return func() float64 {
			port := must(testcluster.FreePorts(1))[0]
			var started server
			defer func() { started.stop() }()
			return timed(func() {
				started = start(port)
				w := s.dial(fmt.Sprint("127.0.0.1:", port))
				defer w.Close()
				w.exchange(resp("INCR", "x"))
			}).Seconds()
		}
	}
	alone := func(c *exec.Cmd, port int) server {
		c.Dir = must(os.MkdirTemp(s.dir, "alone-"))
		return must(serve(s.ctx, c, syscall.SIGKILL, c.Dir+".log", port))
	}
	return []feature{{"the first write of a new single node", isDelay, byRedis,
		first(func(port int) server {
			return alone(exec.Command(s.program, "node", "--id", "1", "--listen", "127.0.0.1:0",
				"--api-listen", fmt.Sprint("127.0.0.1:", port)), port)
		}),
		first(func(port int) server {
			return alone(exec.Command("redis-server", "--bind", "127.0.0.1", "--port", fmt.Sprint(port),
				"--appendonly", "yes", "--appendfsync", "always"), port)
		})}}
}
