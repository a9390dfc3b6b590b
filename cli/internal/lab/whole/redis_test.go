package whole

import (
	"bufio"
	"fmt"
	"io"
	"net"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/plugins/server"
)

// withRedis runs a test on three nodes of the machine redis and a gateway. Node 1 is preferred as
// the leader.
func withRedis(t *testing.T, test func(*testing.T, *Cluster)) {
	Run(t, Options{Nodes: 3, Adjust: func(c *server.Config) {
		c.Priority, c.Machine.Options = int(c.ID)-1, map[string]string{"script": "redis"}
	}}, func(t *testing.T, c *Cluster) {
		c.Pass(5 * time.Second)
		c.StartGateway(1, 2, 3)
		test(t, c)
	})
}

// redisClient is a connection in the protocol of Redis.
type redisClient struct {
	net.Conn
	t  *testing.T
	in *bufio.Reader
}

func (c *Cluster) redis(address string) redisClient {
	conn := must(c.Dial(c.t.Context(), address))
	c.t.Cleanup(func() { _ = conn.Close() })
	return redisClient{conn, c.t, bufio.NewReader(conn)}
}

func (r redisClient) send(args ...string) {
	request := fmt.Appendf(nil, "*%d\r\n", len(args))
	for _, arg := range args {
		request = fmt.Appendf(request, "$%d\r\n%s\r\n", len(arg), arg)
	}
	_ = r.SetDeadline(time.Now().Add(time.Minute))
	must(r.Write(request))
}

// receive returns the words of a reply. A long string is replaced by its length.
func (r redisClient) receive() string {
	line := strings.TrimSpace(must(r.in.ReadString('\n')))
	n, _ := strconv.Atoi(line[1:])
	switch {
	case line[0] == '*' && n >= 0:
		words := make([]string, n)
		for i := range words {
			words[i] = r.receive()
		}
		return strings.Join(words, " ")
	case line[0] == '$' && n > 99:
		must(r.in.Discard(n + 2))
		return fmt.Sprintf("<%d>", n)
	case line[0] == '$' && n >= 0:
		text := make([]byte, n+2)
		must(io.ReadFull(r.in, text))
		return string(text[:n])
	}
	return line[1:]
}

func (r redisClient) want(want string, args ...string) {
	r.t.Helper()
	if len(args) > 0 {
		r.send(args...)
	}
	if got := r.receive(); got != want {
		r.t.Errorf("%.20q: got %.200s, want %s", args, got, want)
	}
}

func TestRedisCarriesLargeValuesThroughEveryNode(t *testing.T) {
	const moveAll = `local due = redis.call('lrange', 'delayed', 0, -1) redis.call('del', 'delayed')
		return {due[1], due[1], due[1], due[1], due[1], due[1], due[1], due[1]}`
	withRedis(t, func(t *testing.T, c *Cluster) {
		term, subscriber := c.Host(1).Group().Term, c.redis(c.Host(3).API)
		subscriber.want("subscribe news 1", "subscribe", "news")
		for _, address := range []string{c.Host(2).API, GatewayAddr} {
			r := c.redis(address)
			r.want("1", "rpush", "delayed", strings.Repeat("x", 4<<20))
			r.want(strings.TrimSpace(strings.Repeat("<4194304> ", 8)), "eval", moveAll, "0")
			r.want("1", "publish", "news", strings.Repeat("x", 1<<20))
			subscriber.want("message news <1048576>")
		}
		if now := c.Host(1).Group().Term; now != term {
			t.Errorf("the term has gone from %d to %d", term, now)
		}
	})
}

func TestRedisCountsTheSubscribersOfAllServers(t *testing.T) {
	withRedis(t, func(t *testing.T, c *Cluster) {
		two, three, behind := c.redis(c.Host(2).API), c.redis(c.Host(3).API), c.redis(GatewayAddr)
		two.want("subscribe a 1", "subscribe", "a")
		three.want("subscribe a 1", "subscribe", "a")
		behind.want("psubscribe ? 1", "psubscribe", "?")
		for _, address := range []string{c.Host(1).API, GatewayAddr} {
			r := c.redis(address)
			r.want("a 2 b 0", "pubsub", "numsub", "a", "b")
			r.want("a", "pubsub", "channels")
			r.want("1", "pubsub", "numpat")
			r.want("1", "publish", "b", "x")
			c.Pass(20 * time.Second) // the counts are renewed
		}
		two.want("unsubscribe a 0", "unsubscribe")
		one := c.redis(c.Host(1).API)
		one.want("2", "publish", "a", "x")
		one.want("2", "eval", "return redis.call('publish', 'a', 'x')", "0")
		c.Host(3).Kill()
		c.Pass(16 * time.Second)
		one.want("1", "publish", "a", "x")
	})
}

func TestRedisPopsNothingForWorkersThatHaveLeft(t *testing.T) {
	withRedis(t, func(t *testing.T, c *Cluster) {
		workers := []redisClient{c.redis(c.Host(1).API), c.redis(GatewayAddr)}
		for _, w := range workers {
			w.want("0", "del", "other") // it has a session from now on
		}
		workers[0].want("4", "rpush", "jobs", "a", "b", "c", "d")
		followers := []core.NodeID{2, 3}
		for _, id := range followers {
			c.Host(id).Kill()
		}
		workers[0].send("blpop", "jobs", "1") // node 1 still leads, and proposes both
		workers[1].send("brpop", "jobs", "1")
		c.Pass(3 * time.Second)
		for _, address := range []string{c.Host(1).API, GatewayAddr} {
			workers = append(workers, c.redis(address))
			workers[len(workers)-1].send("lpop", "jobs")
		}
		c.Pass(time.Second)
		for _, w := range workers {
			_ = w.Close()
		}
		c.Pass(2 * time.Second)
		for _, id := range followers {
			c.Host(id).Start()
		}
		c.Pass(30 * time.Second)
		c.redis(GatewayAddr).want("a b c d", "lrange", "jobs", "0", "-1")
	})
}

func TestRedisServesBlockedClientsThatOutliveOthers(t *testing.T) {
	withRedis(t, func(t *testing.T, c *Cluster) {
		var workers []redisClient
		for _, address := range []string{c.Host(1).API, GatewayAddr, c.Host(2).API, c.Host(3).API} {
			workers = append(workers, c.redis(address))
			workers[len(workers)-1].send("blpop", "jobs", "0")
			c.Pass(time.Second)
		}
		c.Host(1).Kill() // the leader
		c.KillGateway()
		_ = workers[2].Close()
		c.Pass(5 * time.Second)
		producer := c.redis(c.Host(2).API)
		producer.want("3", "rpush", "jobs", "a", "b", "c")
		workers[3].want("jobs c")
		c.Pass(5 * time.Second)
		producer.want("a b", "lrange", "jobs", "0", "-1")
	})
}
