package redisapi

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"maps"
	"net"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
	"github.com/tidelock-raft/tidelock/transport/api"
	"github.com/tidelock-raft/tidelock/transport/api/internal/pace"
)

const (
	defaultTimeout      = 10 * time.Second
	defaultRequestBytes = 6<<20 - 1<<10
	// headerBytes is the room in a request for the headers of a user, a session and a batch.
	headerBytes = 512
)

// Config has the options of the API.
type Config struct {
	Listen  string        `help:"separate host:port for this API"`
	Timeout time.Duration `help:"how long to retry a command without a leader; 0: 10s"`
	Machine string        `help:"machine to serve instead of default"`
}

// Validate checks the timeout and the name of the machine.
func (c Config) Validate() error {
	if c.Timeout < 0 {
		return fmt.Errorf("timeout must not be negative, got %s", c.Timeout)
	}
	if api.IsDefault(c.Machine) {
		return nil
	}
	return directory.CheckName(c.Machine)
}

// Node describes the node of the API.
type Node struct {
	MaxRequestBytes int          // default: about 6 MiB
	Guard           core.Guard   // nil: only the service checks clients
	Budget          *core.Budget // nil: the server has its own budget
	MaxConns        int          // for INFO; zero: unknown
	Log             *slog.Logger // nil: none
}

// Server is the API. It implements core.Server.
type Server struct {
	config        Config
	maxBatchBytes int
	maxConns      int
	guard         core.Guard
	host          core.Guard // of the default machine; nil: none
	log           *slog.Logger
	started       time.Time
	service       core.Service // set by Serve
	batched       core.Service // service, for the requests of connections
	machine       atomic.Pointer[machine]
	hub           *hub
	named         *named // replaces service and hub; it has an inner Server with both

	pacer     pace.Pacer
	budget    *core.Budget // shared by all clients
	lasting   *core.Budget // the half of budget that lasting holds may use
	processed atomic.Int64 // number of commands
	blocked   atomic.Int64 // number of blocked connections

	popsPutBack, popsLost atomic.Int64 // see putBack

	slow     slowLog
	monitors monitors

	draining context.Context // ends when Drain begins
	drain    context.CancelFunc
	ctx      context.Context // ends when Drain stops waiting
	cancel   context.CancelFunc
	running  sync.WaitGroup // a goroutine for each connection and each putBack

	mu         sync.Mutex
	conns      map[int64]*conn
	lastID     int64
	settings   map[string]string // values for CONFIG
	peakMemory uint64            // the highest that INFO has seen
}

// New returns a server for a node.
func New(c Config, n Node) *Server {
	c.Timeout = cmp.Or(c.Timeout, defaultTimeout)
	s := &Server{
		config: c, maxBatchBytes: cmp.Or(n.MaxRequestBytes, defaultRequestBytes) - headerBytes,
		guard: n.Guard, host: n.Guard, budget: cmp.Or(n.Budget, core.NewBudget(0)),
		maxConns: n.MaxConns, log: cmp.Or(n.Log, slog.New(slog.DiscardHandler)),
		started: time.Now(), conns: map[int64]*conn{}, settings: maps.Clone(ignoredSettings),
	}
	s.lasting = core.NewBudget(int(s.budget.Limit()+1) / 2)
	s.lasting.ShareBy(n.Guard)
	s.machine.Store(new(machine))
	s.slow.threshold.Store(defaultSlowMicros)
	s.slow.most.Store(defaultSlowEntries)
	s.draining, s.drain = context.WithCancel(context.Background())
	s.ctx, s.cancel = context.WithCancel(context.Background())
	return s
}

// firstCharacters begin an array of RESP, or a line of text as people type and save it.
const firstCharacters = "*\ufeff\t\r\n \"'#ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz"

// Protocol implements core.Server. On a shared port, a first line such as GET /a goes to HTTP,
// whose match is longer.
func (s *Server) Protocol() core.Protocol {
	return core.Protocol{
		Name: "Redis", Address: s.config.Listen,
		First: strings.Split(firstCharacters, ""),
		Full:  []byte("-ERR max number of clients reached\r\n"),
		Plain: []byte("-ERR this port requires TLS\r\n"),
	}
}

// Serve implements core.Server.
func (s *Server) Serve(l net.Listener, service core.Service) error {
	defer context.AfterFunc(s.draining, func() { _ = l.Close() })()
	s.mu.Lock()
	if api.IsDefault(s.config.Machine) {
		s.use(service)
	} else if s.draining.Err() == nil {
		s.serveNamed(service)
	}
	s.mu.Unlock()
	for {
		link, err := l.Accept()
		switch {
		case err == nil:
			s.start(link)
		case s.draining.Err() != nil:
			return nil
		default:
			return fmt.Errorf("accept Redis client: %w", err)
		}
	}
}

// use sets the service of the connections.
func (s *Server) use(service core.Service) {
	s.service, s.batched = service, api.Batched(service)
	s.hub = newHub(service, s.host, s.config.Timeout)
}

func (s *Server) start(link net.Conn) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.draining.Err() != nil {
		_ = link.Close()
		return
	}
	if s.named != nil {
		s.running.Go(func() { s.named.serve(link) }) // ends with the connection, and with Drain
		return
	}
	s.lastID++
	c := newConn(s, link, s.lastID)
	c.address, s.conns[c.id] = link.RemoteAddr().String(), c
	s.running.Go(func() { // ends with the connection, and with Drain
		c.serve()
		s.mu.Lock()
		defer s.mu.Unlock()
		delete(s.conns, c.id)
	})
}

// Drain implements core.Server.
func (s *Server) Drain(ctx context.Context) error {
	s.mu.Lock()
	s.drain()
	h := s.hub
	s.mu.Unlock()
	defer context.AfterFunc(ctx, s.cancel)()
	s.running.Wait()
	s.cancel()
	if h != nil {
		h.close()
	}
	return nil
}

// connections returns the open connections in the order of their ids.
func (s *Server) connections() []*conn {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.SortedFunc(maps.Values(s.conns), func(a, b *conn) int {
		return cmp.Compare(a.id, b.id)
	})
}

// connection returns the connection with an id, or nil.
func (s *Server) connection(id string) *conn {
	n, _ := strconv.ParseInt(id, 10, 64) // no connection has the id 0
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.conns[n]
}
