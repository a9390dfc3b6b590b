package redisapi

import (
	"bytes"
	"fmt"
	"io"
	"strings"
	"testing"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting"
)

func TestWhatClientsSendFirstGetsOneReplyEach(t *testing.T) {
	withRedis(t, func(n *node) {
		c := n.dial()
		c.say("HELLO 4; HELLO 2", "-NOPROTO … *14 $6 server $5 redis … $7 modules *0")
		c.say("CLIENT SETINFO lib-name x; SELECT 0; SELECT 16", "+OK +OK -ERR DB index is out of range")
		c.say("CLIENT MAINT_NOTIFICATIONS on", "-ERR unknown subcommand 'MAINT_NOTIFICATIONS'…")
		c.say("CLUSTER SLOTS", "-ERR This instance has cluster support disabled")
		c.say("set a 1; INFO", "+OK $… redis_version:7.0.15 … loading:0 … db0:keys=1,…")
		c.say("COMMAND INFO get nope", "*2 *10 $3 get :2 *1 +readonly :1 :1 :1 *0 *0 *0 *0 $-1")
		c.say("CONFIG SET hash-max-ziplist-value 9; CONFIG GET hash-max-l*-value appendonly",
			"+OK *4 $10 appendonly $3 yes $23 hash-max-listpack-value $1 9")
		c.say("CONFIG SET maxmemory 1", "-ERR CONFIG SET failed - maxmemory is always '0'")
		c.say("HELLO 3 SETNAME me; CLIENT GETNAME; get x", "%7 … $2 me _")
		c.say("RESET; CLIENT GETNAME; PING; QUIT; PING", "+RESET $-1 +PONG +OK EOF")
	})
}

func TestRepliesHaveTheShapesOfTheVersion(t *testing.T) {
	withRedis(t, func(n *node) {
		const reads = "hgetall h; smembers s; zrange z 0 0 withscores; lpop none 1; get s1"
		c := n.dial()
		c.say("hset h f v; sadd s m; zadd z -inf m; put s1 OK", ":1 :1 :1 +OK")
		c.say(reads, "*2 $1 f $1 v *1 $1 m *2 $1 m $4 -inf *-1 $2 OK")
		c.say("hello 3", "%7 …")
		c.say(reads, "%1 $1 f $1 v ~1 $1 m *1 *2 $1 m ,-inf _ $2 OK")
		c.say("getdel s1; incrby n 9007199254740993", "$2 OK :9007199254740993")
	})
}

func TestAnyMachineHasItsCommands(t *testing.T) {
	for language, transaction := range map[uint32]string{5: "-EXECABORT …upgrade", 6: "*1 :4"} {
		with(t, scripting.KV(), language, func(n *node) {
			c := n.dial()
			c.say("PUT 7 1; incr 7 2; put y 1.50; get y; range 7 y", "+OK :3 +OK $4 1.50 *1 *2 $1 7 :3")
			c.say(`put t '{"a":[1]}'; tidelock.call get t; cas y 1 2`, `+OK $9 {"a":[1]} -CONFLICT …`)
			c.say("multi; incr 7; exec", "+OK +QUEUED "+transaction)
			c.say("watch y; multi; del y; exec", "-ERR … +OK +QUEUED -EXECABORT …")
			c.say("client tracking on", "-ERR tracking needs the machine redis…")
		})
	}
}

func TestJSONIsAValueOrRefused(t *testing.T) {
	with(t, scripting.KV(), scripting.NewestLanguage, func(n *node) {
		c := n.dial()
		c.say(`put t ' {"b":1, "@type":2}'; get t`, `+OK $18 {"@@type":2,"b":1}`)
		c.say(`put t '{"a":1,"a":2}'; put t 9007199254740993; put t '{"a"'; get t`,
			`-ERR …twice -ERR …text +OK $4 {"a"`)
		c.say(`put t [1234567890123456.78]; put t 1234567890123456.78; get t`,
			`-ERR …text +OK $19 1234567890123456.78`)
		c.say(`multi; put t [1e999]; exec`, `+OK -ERR …double -EXECABORT …`)
	})
}

func TestArgumentsFollowThePushedTypes(t *testing.T) {
	script := func(version int, kind string) scripting.Source {
		return scripting.Source{Name: "x.lua", Text: fmt.Appendf(nil, `%s
return { name = "x", version = %d, commands = {
  ---@param v %s
  kind = function(v) return type(v) end,
} }`, scripting.TypesDirective, version, kind)}
	}
	with(t, script(1, "any"), scripting.NewestLanguage, func(n *node) {
		c := n.dial()
		c.say("kind 5", "$6 number")
		n.push(script(2, "string"))
		c.say("kind 5; multi; kind 5", "$6 string +OK +QUEUED")
		n.push(script(3, "integer"))
		c.say("exec; kind 5; kind x", "-TRYAGAIN …changed $6 number -ERR v must be integer…")
	})
}

func TestPipelineIsOneEntryInOrder(t *testing.T) {
	withRedis(t, func(n *node) {
		c := n.dial()
		c.say("get n; ttl n", "$-1 :-2")
		c.say("incr n; get n; lpop n; incr n", ":1 $1 1 -WRONGTYPE … :2")
		if got := n.entries.Load(); got != 2 {
			t.Errorf("got %d entries, want one for the session and one for the pipeline", got)
		}
		c.say("incr n; FOO a; incr; incr n", ":3 -ERR unknown command 'FOO', with args beginning with: "+
			"'a'  -ERR wrong number of arguments for 'incr' command :4")
		c.say(strings.Repeat("incr n; ", 5000)+"quit", ":5 … :5004 +OK EOF") // it reads nothing meanwhile
		if n.machine.Len() != 0 {
			t.Error("the session is still open")
		}
	})
}

func TestWriteIsCarriedThroughAnElectionOnce(t *testing.T) {
	withRedis(t, func(n *node) {
		c := n.dial()
		c.say("incr n", ":1")
		n.lose.Store(3)
		c.say("incr n; incr n", ":2 :3")
		n.Fail(&core.NotLeaderError{})
		c.say("incr n", "")
		n.Fail(nil)
		c.hear(time.Second, ":4")

		n.Fail(&core.NotLeaderError{})
		c.say("incr n", "")
		c.hear(defaultTimeout, "-TRYAGAIN …")
		n.lose.Store(1)
		c.say("incr n", "")
		c.hear(defaultTimeout, "-UNKNOWN …")
	})
}

func TestExpiredSessionIsReplacedUnlessTheOutcomeIsUnknown(t *testing.T) {
	for lost, want := range []string{":2", "-UNKNOWN …"} {
		withRedis(t, func(n *node) {
			c := n.dial()
			c.say("incr n", ":1")
			(&clientSession{server: n.server, id: 1}).close()
			n.lose.Store(int64(lost))
			c.say("incr n", want)
		})
	}
}

func TestTransactions(t *testing.T) {
	withRedis(t, func(n *node) {
		c, other := n.dial(), n.dial()
		c.say("multi; set k v; incr k; ping; blpop l 0; get k; exec",
			"+OK +QUEUED … *5 +OK -ERR value is not an integer or out of range +PONG *-1 $1 v")
		c.say("multi; del k; get; exec; exists k", "+OK +QUEUED -ERR wrong … -EXECABORT … :1")
		c.say("multi; del k; discard; exec", "+OK +QUEUED +OK -ERR EXEC without MULTI")
		for _, change := range []string{"hset h f 1", "hset h f 2", "expire h 9", "del h"} {
			c.say("watch k h", "+OK")
			other.say(change, ":…")
			c.say("multi; del k; exec", "+OK +QUEUED *-1")
		}
		c.say("watch k h; multi; del k; exec", "+OK +OK +QUEUED *1 :1")
	})
}

func TestPipelinedTransactionsShareAnEntry(t *testing.T) {
	withRedis(t, func(n *node) {
		c := n.dial()
		c.say("incr n", ":1")
		wantEntries := func(want int64, commands, replies string) {
			t.Helper()
			before := n.entries.Load()
			c.say(commands, replies)
			if got := n.entries.Load() - before; got != want {
				t.Errorf("%.60s: got %d entries, want %d", commands, got, want)
			}
		}
		const one = "multi; incr n; exec; "
		wantEntries(1, one+"multi; lpush n x; incr n; exec; "+one+"multi",
			"+OK +QUEUED *1 :2 +OK +QUEUED +QUEUED *2 -WRONGTYPE … :3 +OK +QUEUED *1 :4 +OK")
		c.say("discard", "+OK")
		wantEntries(4, one+"incr n; "+one+"multi; get n; incr n; exec",
			"+OK +QUEUED *1 :5 :6 +OK +QUEUED *1 :7 +OK +QUEUED +QUEUED *2 $1 7 :8")
		wantEntries(2, one+"multi; incr; exec; "+one+"ping",
			"+OK +QUEUED *1 :9 +OK -ERR wrong … -EXECABORT … +OK +QUEUED *1 :10 +PONG")
		wantEntries(2, "multi; set k a GET; exec; multi; set k b GET; exec",
			"+OK +QUEUED *1 $-1 +OK +QUEUED *1 $1 a")
		c.say(one+"watch n; "+one+"select 1; "+one+"select 0",
			"+OK +QUEUED *1 :11 +OK +OK +QUEUED *1 :12 +OK +OK +QUEUED *1 :1 +OK")
		var replies string
		for i := range 2 * maxJoined {
			replies += fmt.Sprintf("+OK +QUEUED *1 :%d ", 13+i)
		}
		wantEntries(2, strings.Repeat(one, 2*maxJoined)+"ping", replies+"+PONG")
	})
}

func TestJoinedTransactionsThatAreRefusedRunOneByOne(t *testing.T) {
	for _, code := range []string{codeLimit, core.CodeForbidden} {
		withRedis(t, func(n *node) {
			c := n.dial()
			c.say("incr n", ":1")
			n.onCommand.Store(new(func(r *core.Request) {
				if bytes.Contains(r.Data, []byte("costly")) {
					r.Caller.Replied(r.Token, core.Reply{Result: core.Result{Failure: &core.Failure{Code: code}}})
					r.Caller, r.Data = unheard{}, nil
				}
			}))
			c.say("multi; incr n; exec; multi; incr n; incr costly; exec; multi; incr n; exec",
				"+OK +QUEUED *1 :2 +OK +QUEUED +QUEUED -… +OK +QUEUED *1 :3")
		})
	}
}

func TestBlockedClientIsServedBetweenJoinedTransactions(t *testing.T) {
	withRedis(t, func(n *node) {
		c, blocked := n.dial(), n.dial()
		blocked.say("blpop l 0", "")
		c.say("multi; rpush l a; exec; multi; del l; exec", "+OK +QUEUED *1 :1 +OK +QUEUED *1 :0")
		blocked.hear(time.Second, "*2 $1 l $1 a")
		c.say("xgroup create s g $ mkstream", "+OK")
		blocked.say("xreadgroup group g me block 0 streams s >", "")
		c.say("multi; set s x; exec; multi; del s; xadd s 1-1 a b; exec", "+OK … *2 :1 $3 1-1")
		blocked.hear(time.Second, "-UNBLOCKED the stream key no longer exists")
	})
}

func TestInputHasLimits(t *testing.T) {
	withRedis(t, func(n *node) {
		for input, want := range map[string]string{
			"*1\r\n$-2":                         "invalid bulk length",
			"*1\r\n$9223372036854775807":        "invalid bulk length",
			"*70000":                            "…at most 65536 arguments",
			"*1\r\n+x":                          "expected '$', got '+'",
			strings.Repeat("x", maxInlineBytes): "too big inline request…",
		} {
			n.dial().say(input, "-ERR Protocol error: "+want+" EOF")
		}
		for _, first := range []string{"POST / HTTP/1.1", "SET /web HTTP/1.1", "\x16\x03", "\x00\x03"} {
			n.dial().say(first+"; set web 1", "-ERR Protocol error: this is HTTP… EOF")
		}
		n.dial().say("POST / HTTP/1.0; Host: x; set web 1", "-ERR unknown … EOF")
		c := n.dial()
		for _, size := range []int{7 << 20, maxInputBytes + 1} {
			c.say(array("set", "k", strings.Repeat("x", size))+"dbsize",
				"-ERR the command has … bytes, at most 6289914 :0")
		}
		c.say(array(strings.Fields("rpush l"+strings.Repeat(" x", 10000))...), ":10000")
		c.say("setrange k 1000000 x", ":1000001")
		_, _ = io.WriteString(c, strings.Repeat("get k\r\n", 140))
		<-time.After(2 * slowTime)
		c.hear(time.Second, "EOF")
	})
}

func FuzzInput(f *testing.F) {
	f.Add([]byte("*2\r\n$3\r\nget\r\n$1\r\nk\r\nset 'a b' c\n*1\r\n$-1\r\n"))
	f.Fuzz(func(t *testing.T, data []byte) {
		in := input{rest: data}
		for range len(data) + 1 {
			if args, _ := in.next(); args == nil {
				return
			}
		}
		t.Error("more commands than bytes")
	})
}

func TestAnnotationsConvertAndCheckArguments(t *testing.T) {
	text := `---@alias Name string
return { name = "typed", version = 1, commands = {
  ---@param name Name
  ---@param n integer
  openAccount = function(name, n) return { name, n } end,
} }`
	src := scripting.Source{Name: "t.lua", Text: []byte(text)}
	with(t, src, scripting.NewestLanguage, func(n *node) {
		n.dial().say("OPENACCOUNT 1 2; openaccount a b; openAccount c 3",
			"*2 $1 1 :2 -ERR …usage: … *2 $1 c :3")
	})
}

func TestCodeOfAScriptIsNotTakenForOneOfTheAPI(t *testing.T) {
	src := scripting.Source{Name: "m.lua", Text: []byte(`return { name = "m", version = 1,
		commands = { c = function(code) fail(code, "mine") end } }`)}
	with(t, src, scripting.NewestLanguage, func(n *node) {
		n.dial().say("c tryagain; c unknown; c unauthenticated; c session_expired; c no_script",
			"-MACHINE_TRYAGAIN mine -MACHINE_UNKNOWN mine -MACHINE_UNAUTHENTICATED mine "+
				"-MACHINE_SESSION_EXPIRED mine -NO_SCRIPT mine")
	})
}

func TestTransactionBeyondALimitChangesNothing(t *testing.T) {
	withRedis(t, func(n *node) {
		c := n.dial()
		c.say("setrange page 4194303 x; rpush l a b", ":4194304 :2")
		c.say("multi; lpop l; "+strings.Repeat("get page; ", 9)+"del page; exec",
			"+OK … -EXECABORT … the results have more than 35127304 bytes")
		c.say("multi; mget"+strings.Repeat(" page", 9)+"; del page l; exec",
			"+OK … -EXECABORT … command 1: the result of mget: more than 34603008 bytes")
		c.say("strlen page; llen l", ":4194304 :2")
	})
}

func TestPipelineWaitsForAClientThatReads(t *testing.T) {
	withRedis(t, func(n *node) {
		c := n.dial()
		c.say("setrange page 4194303 x", ":4194304")
		c.send(strings.Repeat("get page; ", 20) + "quit")
		_ = c.SetReadDeadline(time.Time{})
		<-time.After(slowTime / 2)
		got, _ := io.Copy(io.Discard, c)
		if want := int64(20*(4<<20+len("$4194304\r\n\r\n")) + len("+OK\r\n")); got != want {
			t.Errorf("got %d bytes, want %d", got, want)
		}
	})
}

func TestInfoHasWhatToolsRead(t *testing.T) {
	withRedis(t, func(n *node) {
		c := n.dial()
		c.say("set a 1; set b 1 ex 9; select 3; set c 1", "+OK +OK +OK +OK")
		c.say("info", "… redis_version:7.0.15 … uptime_in_days:0 … connected_clients:1 … "+
			"used_memory_human:…M … used_memory_peak_human:… maxmemory_policy:noeviction … "+
			"db0:keys=2,expires=1,avg_ttl=0 db3:keys=1,expires=0,avg_ttl=0")
	})
}
