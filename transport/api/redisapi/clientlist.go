package redisapi

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/tidelock-raft/tidelock/core/access"
)

// shown is what other goroutines may know of the state of a connection. It is as of the last flush.
type shown struct {
	mu               sync.Mutex
	command          []byte // the last one
	subcommand       string
	library, version string // set by CLIENT SETINFO
	arrived          time.Time
	steps            int // commands queued after MULTI; -1: there is no transaction
	redirect         int64
	isMonitor        bool

	unparsed, spare, working, queued, total int // bytes
}

// show updates c.shown.
func (c *conn) show() {
	s := &c.shown
	s.mu.Lock()
	defer s.mu.Unlock()
	s.command, s.subcommand = append(s.command[:0], c.name...), c.subcommand
	s.arrived, s.redirect, s.isMonitor = c.arrived, c.redirect(), c.monitoring != nil
	s.steps = -1
	if c.tx.isOpen {
		s.steps = len(c.tx.steps)
	}
	s.unparsed, s.spare = len(c.in.rest), max(len(c.in.buf)-len(c.in.rest), 0)
	s.working, s.queued = c.work.Bytes(), c.queued.all.Bytes()
	s.total = len(c.in.buf) + cap(c.w.buf) + s.working + s.queued + c.subscribed.all.Bytes()
}

// summary returns the line of CLIENT LIST. It may be called from any goroutine.
func (c *conn) summary() string {
	n, version := c.countByKind(), 2
	if c.isRESP3.Load() {
		version = 3
	}
	buffers, unsent := c.out.backlog()
	s := &c.shown
	s.mu.Lock()
	defer s.mu.Unlock()
	var flags []byte
	for i, isSet := range []bool{
		s.isMonitor, n != [kinds]int{}, s.steps >= 0, c.waiter.Load() != nil, s.redirect >= 0,
	} {
		if isSet {
			flags = append(flags, "OPxbt"[i])
		}
	}
	command := strings.TrimSuffix(cmp.Or(string(s.command), "NULL")+"|"+s.subcommand, "|")
	return fmt.Sprintf("id=%d addr=%s laddr=%s fd=-1 name=%s age=%d idle=%d flags=%s db=%d sub=%d "+
		"psub=%d ssub=%d multi=%d qbuf=%d qbuf-free=%d argv-mem=%d multi-mem=%d obl=0 oll=%d omem=%d "+
		"tot-mem=%d cmd=%s user=%s redir=%d resp=%d lib-name=%s lib-ver=%s\n",
		c.id, c.address, c.link.LocalAddr(), *c.label.Load(), time.Since(c.opened)/time.Second,
		time.Since(s.arrived)/time.Second, cmp.Or(string(flags), "N"), c.db.Load(), n[byName],
		n[byPattern], n[byShard], s.steps, s.unparsed, s.spare, s.working, s.queued, buffers, unsent,
		s.total+unsent, oneWord(command), oneWord(c.userName()), s.redirect, version,
		oneWord(s.library), oneWord(s.version))
}

// oneWord replaces the special characters in text from a client.
func oneWord(text string) string {
	return strings.Map(func(r rune) rune {
		if isSpecial(r) {
			return '_'
		}
		return r
	}, text)
}

// countByKind returns the numbers of subscriptions. It may be called from any goroutine.
func (c *conn) countByKind() (n [kinds]int) {
	c.server.hub.mu.Lock()
	defer c.server.hub.mu.Unlock()
	for kind := range n {
		n[kind] = len(c.channels[kind])
	}
	return n
}

// userName returns the user of a connection. Only nodes know that of a JWT, so it is default, as
// for a client that has not logged in. It may be called from any goroutine.
func (c *conn) userName() string {
	who := c.login.Load().Key()
	return cmp.Or(access.TokenUser(who.Token), who.User, who.Certificate, "default")
}

func (c *conn) clientInfo([]string) error {
	c.show()
	c.w.verbatim(c.summary())
	return nil
}

func (c *conn) clientList(args []string) error {
	var matches clientFilter
	var err error
	switch {
	case len(args) == 0:
		matches = func(*conn) bool { return true }
	case len(args) == 2 && strings.EqualFold(args[0], "type"):
		matches, err = filterByType(args[1])
	case len(args) >= 2 && strings.EqualFold(args[0], "id"):
		matches, err = filterByIDs(args[1:])
	default:
		err = errSyntax
	}
	if err != nil {
		return err
	}
	c.show()
	var b strings.Builder
	for _, other := range c.server.matching(matches) {
		b.WriteString(other.summary())
	}
	c.w.verbatim(b.String())
	return nil
}

// clientKill takes pairs of a filter and its value, or in its old form only an address.
func (c *conn) clientKill(args []string) error {
	isOld := len(args) == 1
	if isOld {
		args = []string{"addr", args[0], "skipme", "no"}
	}
	filters, err := c.parseKill(args)
	if err != nil {
		return err
	}
	found := c.server.matching(filters...)
	for _, other := range found {
		if other == c {
			c.isDone = true // after the reply
		} else {
			other.out.close(0)
		}
	}
	switch {
	case !isOld:
		c.w.integer(int64(len(found)))
		return nil
	case len(found) == 0:
		return errorf("ERR No such client")
	}
	return c.ok()
}

func (c *conn) parseKill(args []string) (filters []clientFilter, err error) {
	if len(args)%2 != 0 {
		return nil, errSyntax
	}
	skipsOwn, byWord := true, map[string]clientFilter{} // the last of each word counts
	for pair := range slices.Chunk(args, 2) {
		word, v := strings.ToLower(pair[0]), pair[1]
		switch n, invalid := strconv.ParseInt(v, 10, 64); {
		case word == "id" && (invalid != nil || n < 1):
			err = errorf("ERR client-id should be greater than 0")
		case word == "id":
			byWord[word] = func(o *conn) bool { return o.id == n }
		case word == "maxage" && (invalid != nil || n < 1):
			err = errorf("ERR maxage should be greater than 0")
		case word == "maxage":
			byWord[word] = func(o *conn) bool { return int64(time.Since(o.opened)/time.Second) >= n }
		case word == "type":
			byWord[word], err = filterByType(v)
		case word == "addr":
			byWord[word] = func(o *conn) bool { return o.address == v }
		case word == "laddr":
			byWord[word] = func(o *conn) bool { return o.link.LocalAddr().String() == v }
		case word == "user":
			byWord[word] = func(o *conn) bool { return o.userName() == v }
		case word == "skipme" && (strings.EqualFold(v, "yes") || strings.EqualFold(v, "no")):
			skipsOwn = strings.EqualFold(v, "yes")
		default:
			err = errSyntax
		}
		if err != nil {
			return nil, err
		}
	}
	filters = slices.Collect(maps.Values(byWord))
	return append(filters, func(o *conn) bool { return o != c || !skipsOwn }), nil
}

// clientFilter selects connections for CLIENT LIST and KILL.
type clientFilter func(*conn) bool

func filterByType(name string) (clientFilter, error) {
	switch word := strings.ToLower(name); word {
	case "normal", "pubsub":
		return func(c *conn) bool { return (c.countByKind() == [kinds]int{}) == (word == "normal") }, nil
	case "master", "replica", "slave": // nodes do not replicate over this protocol
		return func(*conn) bool { return false }, nil
	}
	return nil, errorf("ERR Unknown client type '%.*s'", maxShown, name)
}

func filterByIDs(words []string) (clientFilter, error) {
	ids := map[int64]bool{}
	for _, word := range words {
		id, err := strconv.ParseInt(word, 10, 64)
		if err != nil {
			return nil, errorf("ERR Invalid client ID")
		}
		ids[id] = true
	}
	return func(c *conn) bool { return ids[c.id] }, nil
}

// matching returns the connections that pass all filters. One that was killed does not, although it
// may still wait for a reply.
func (s *Server) matching(filters ...clientFilter) []*conn {
	return slices.DeleteFunc(s.connections(), func(c *conn) bool {
		rejects := func(f clientFilter) bool { return !f(c) }
		return c.out.hasEnded() || slices.ContainsFunc(filters, rejects)
	})
}
