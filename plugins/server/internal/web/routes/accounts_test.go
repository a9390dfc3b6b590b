package routes

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"io"
	"net/http/httptest"
	"net/netip"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tidelock-raft/tidelock/core"
)

// passed returns how many of n requests of a host the limiter admits.
func (s *stub) passed(host string, w work, n int) (sum int) {
	for range n {
		if s.limiter.admit(netip.MustParseAddr(host), w) == 0 {
			sum++
		}
	}
	return sum
}

func TestDefaultRatesFitAnOffice(t *testing.T) {
	s := newStub(t, Config{})
	if n := s.passed("192.0.2.1", queryWork, 100*100); n != 30*100 {
		t.Errorf("%d requests pass at once, want 30 pages with 100 resources", n)
	}
	for range 25 { // beyond two periods of the limiter
		s.now += core.Instant(time.Second)
		if n := s.passed("192.0.2.1", queryWork, 1000); n != defaultHost {
			t.Fatalf("%d requests pass in a second", n)
		}
	}
}

func TestGreedyHostsLeaveSomeOfTheRateOfTheNode(t *testing.T) {
	for greedy, hosts := range map[string]int{
		"198.51.100.%d": 1, "192.0.2.%d": 250, "2001:db8:1:%x::": 250,
	} {
		s, sum := newStub(t, Config{Rate: Rate{Commands: 100}}), 0
		for step := range 200 {
			s.now += core.Instant(time.Second / 10)
			for i := range 250 {
				sum += s.passed(fmt.Sprintf(greedy, (step+i)%hosts), commandWork, 1)
			}
			if step%10 == 0 && s.passed("198.51.100.99", commandWork, 2) != 2 {
				t.Fatalf("beside %s, a modest host is refused in step %d", greedy, step)
			}
		}
		if sum < 1900 || sum > 2100 {
			t.Errorf("%s: %d commands pass in 20 s", greedy, sum)
		}
	}
}

// withUnfinishedBodies runs a test while some hosts have sent 250 bodies of a size in part.
func withUnfinishedBodies(t *testing.T, hosts int, path string, size int, test func(*stub)) {
	synctest.Test(t, func(t *testing.T) {
		s := newStub(t, Config{})
		s.node.Budget = core.NewBudget(8 << 20)
		s.Server = must(New(Config{}, s.node))
		_, mac := s.addWebhook("pay")
		s.want(204, "POST /hook", nil, "X-Mac", mac)
		sent := strings.Repeat("x", size)
		rest, end := io.Pipe()
		defer end.CloseWithError(io.ErrUnexpectedEOF)
		for i := range 250 {
			r := httptest.NewRequest("POST", path, io.MultiReader(strings.NewReader(sent), rest))
			r.RemoteAddr = fmt.Sprintf("10.%d.0.1:1", i%hosts)
			go s.ServeHTTP(httptest.NewRecorder(), r) // ends with the pipe
			synctest.Wait()
		}
		if s.node.Budget.IsShort() || s.overload.status(s.now).Refused.Share == 0 {
			t.Errorf("%s: %d bytes are held", path, s.node.Budget.Used())
		}
		test(s)
	})
}

func TestUnfinishedBodiesOfOneHostLeaveMemoryToOthers(t *testing.T) {
	withUnfinishedBodies(t, 1, "/a", 60_000, func(s *stub) {
		s.want(204, "POST /a", strings.NewReader(strings.Repeat("x", 60_000)))
	})
}

func TestUnfinishedBodiesOfManyHostsLeaveMemoryToAWebhook(t *testing.T) {
	body, mac := strings.Repeat("x", 500_000), hmac.New(sha256.New, []byte("pay"))
	mac.Write([]byte(body))
	for path, size := range map[string]int{"/a": 60_000, "/hook": 250_000} {
		withUnfinishedBodies(t, 250, path, size, func(s *stub) {
			s.want(204, "POST /hook", strings.NewReader(body), "X-Mac", hex.EncodeToString(mac.Sum(nil)))
		})
	}
}

func TestLastingRefusalsAreInTheStatus(t *testing.T) {
	s := newStub(t, Config{Rate: Rate{Host: 1}})
	for range 4 {
		s.now += core.Instant(5 * time.Second)
		s.want(204, "GET /a", nil)
		s.want(429, "GET /a", nil)
	}
	four := core.RouteRefusals{Rate: 4}
	want := core.RoutePortStatus{
		Refused: four, Recent: four, RefusingMS: 15_000, LastRefused: "192.0.2.1",
	}
	if got := s.overload.status(s.now); got != want {
		t.Errorf("got %+v, want %+v", got, want)
	}
	if got := s.overload.status(s.now + calmTime); got != (core.RoutePortStatus{Refused: four}) {
		t.Errorf("after a calm time: got %+v", got)
	}
}

func TestStatusNamesAProxyThatIsNotListed(t *testing.T) {
	for _, c := range []struct{ proxies, forwarded, want string }{
		{"10.0.0.1", "", ""},
		{"10.0.0.1", "198.51.100.7", "192.0.2.1"}, // the peer of httptest
		{"192.0.2.1", "198.51.100.7", ""},
		{"192.0.2.1", "unknown", ""},
		{"192.0.2.1", "198.51.100.7, 2001:db8::1", "2001:db8::/64"},
	} {
		s := newStub(t, Config{Rate: Rate{Host: 1}, Proxies: []string{c.proxies}})
		var headers []string
		if c.forwarded != "" {
			headers = []string{"X-Forwarded-For", c.forwarded}
		}
		s.want(204, "GET /a", nil, headers...)
		s.want(429, "GET /a", nil, headers...)
		if got := s.overload.status(s.now).UnlistedProxy; got != c.want {
			t.Errorf("%+v: got %q", c, got)
		}
	}
}
