package server

import (
	"crypto/tls"
	"io"
	"net"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/access"
	_ "github.com/tidelock-raft/tidelock/transport/api/redisapi"
	"github.com/tidelock-raft/tidelock/transport/client"
)

// redisLines are Redis commands, one on each line.
type redisLines string

// redis logs in, sends commands, and returns all replies.
func (v *visitor) redis(lines redisLines) string {
	link := must(net.Dial("tcp", v.address))
	if v.tls != nil {
		c := v.tls.Clone()
		c.ServerName, _, _ = net.SplitHostPort(v.address)
		link = tls.Client(link, c)
	}
	defer link.Close()
	_ = link.SetDeadline(time.Now().Add(time.Minute))
	login := "*0\r\n"
	switch from := v.from.Key(); {
	case from.Token != "":
		login += "auth " + from.Token
	case from.User != "":
		login += "hello 2 auth " + from.User + " '" + from.Password + "'"
	}
	must(io.WriteString(link, login+"\n"+string(lines)+"\nquit\n"))
	return string(must(io.ReadAll(link)))
}

func (v *visitor) byRedis(lines redisLines) error {
	replies := v.redis(lines)
	if _, message, ok := strings.Cut(replies, "-NOPERM "); ok {
		return &core.Failure{Code: core.CodeForbidden, Message: message}
	}
	if strings.Contains(replies, "-NOAUTH ") {
		return access.Anonymous()
	}
	if !strings.HasSuffix(replies, "+OK\r\n") || strings.Contains(replies, "-TRYAGAIN") {
		return client.ErrUnavailable
	}
	return nil
}

func TestEachRedisCommandIsChecked(t *testing.T) {
	n := startGuarded(t)
	n.add("some", access.Grant{Role: access.Write, On: "command:put"},
		access.Grant{Role: access.Read, On: "query:get"}, access.Grant{Role: access.Read, On: "topic:a"})
	for _, address := range []string{n.Addr(), n.gateway("front")} {
		got := n.visitor(t, address, "read", "token").redis("put x a")
		if !strings.Contains(got, "-NOPERM user read may not call the command put\r\n") {
			t.Errorf("a user without a session: got %q", got)
		}
		v := n.visitor(t, address, "some", "token")
		for lines, want := range map[redisLines]string{
			"put x a\ndel x\nlen\nget x":         `OK -NOPERM .* del -NOPERM .* len \$1 a`,
			"multi\nput y b\ndel x\nexec\nget y": `QUEUED -NOPERM .* del \$-1`,
			"subscribe a\nsubscribe b":           `a :1 -NOPERM .* topic b`,
			"psubscribe a*":                      `-NOPERM .* all topics`,
			"auth admin wrong\nlen":              `-WRONGPASS .* -NOPERM user some`,
			"reset\nget x":                       `RESET -NOAUTH`,
		} {
			got := strings.ReplaceAll(v.redis(lines), "\r\n", " ")
			if !regexp.MustCompile(want).MatchString(got) {
				t.Errorf("%q: got %s, want %s", lines, got, want)
			}
		}
	}
}

func TestBlockedRedisClientNeedsOnlyItsCommandAndTopic(t *testing.T) {
	var c Config
	c.Machine.Options = map[string]string{"script": "redis"}
	n := startGuardedWith(t, c)
	n.add("worker", access.Grant{Role: access.Write, On: "command:blpop"},
		access.Grant{Role: access.Read, On: "topic:__ready__:list:q"})
	n.add("producer", access.Grant{Role: access.Write, On: "command:rpush"},
		access.Grant{Role: access.Read, On: "query:llen"})
	for _, address := range []string{n.Addr(), n.gateway("front")} {
		worker, popped := n.visitor(t, address, "worker", "token"), make(chan string, 1)
		go func() { popped <- worker.redis("blpop q 0") }()
		admin := n.visitor(t, address, "admin", "token")
		for len(popped) == 0 && !strings.Contains(admin.redis("info clients"), "blocked_clients:1") {
		}
		got := n.visitor(t, address, "producer", "token").redis("multi\nrpush q job\nllen q\nexec")
		if !strings.Contains(got, "*2\r\n:1\r\n:1\r\n") {
			t.Fatalf("the producer: got %q", got)
		}
		if got := <-popped; !strings.Contains(got, "job") {
			t.Errorf("the worker: got %q", got)
		}
	}
}
