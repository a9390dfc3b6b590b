// Package grpcapi (not meant for users) serves a machine over gRPC: commands and queries by name,
// events and followed queries as streams, health and reflection. Package apipb defines the
// protocol.
//
// The handlers return the errors of package api. exchange turns them into the status and the
// trailers that clients get, by the table of that package. It also reads and writes all messages,
// and counts them in the budget of all clients. Values of the machine are converted from and to the
// wire format of protobuf directly.
//
// Read next: methods.go and calls.go, and docs/clients/http.md#grpc for clients.
package grpcapi

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"sync"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	healthpb "google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/grpc/keepalive"
	"google.golang.org/grpc/reflection"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/transport/api"
	"github.com/tidelock-raft/tidelock/transport/api/apipb"
	"github.com/tidelock-raft/tidelock/transport/api/internal/operate"
	"github.com/tidelock-raft/tidelock/transport/api/internal/pace"
	"github.com/tidelock-raft/tidelock/transport/api/port"
)

const (
	// workers is the number of goroutines that are kept for calls. A new one has to grow its stack.
	workers = 256
	// The windows of flow control, in bytes. To size them itself, gRPC sends a ping for each request
	// that is alone on its connection.
	streamWindow, connWindow = 64 << 10, 4 << 20
	// readBytes is the buffer that each connection reads into. Larger frames bypass it.
	readBytes = 8 << 10
	// maxAge is the age at which a client is asked to connect again, ±10 %, so that new nodes get
	// their share of the clients. Streams may continue for api.MaxTimeout.
	maxAge = 30 * time.Minute
	// pingTime is the time without a byte after which the server sends a ping, which keeps proxies
	// from closing an idle stream. A client that is slow to answer stays; the port finds dead ones.
	pingTime = time.Minute
	// minPingTime is the time between two pings of a client; it is disconnected if it sends more.
	minPingTime = 5 * time.Second
	// maxCalls bounds the calls that one connection has under way.
	maxCalls = 1024
)

// Config has the options of the API.
type Config struct {
	Listen string `help:"separate host:port for this API"`
}

// Node describes the node that the API serves.
type Node struct {
	MaxRequestBytes int // limit of an encoded call; zero: the node's limit
	Log             *slog.Logger
	Guard           core.Guard        // nil: there is no access control
	Surveyor        *operate.Surveyor // nil: other nodes are not asked for their status
	Budget          *core.Budget      // nil: the server has its own budget
}

// Server is the API. It implements core.Server.
type Server struct {
	config Config
	node   Node
	grpc   *grpc.Server
	pacer  pace.Pacer
	ctx    context.Context // ended by Drain
	drain  context.CancelFunc

	service core.Service // set by Serve, like the next two
	id      core.NodeID
	nodes   supervisor    // nil: the service is not a supervisor
	serving chan struct{} // closed once the fields above are set

	mu       sync.Mutex
	machines *api.Machines // nil: Serve was not called
}

// New returns a server for a node.
func New(c Config, n Node) *Server {
	n.Budget = cmp.Or(n.Budget, core.NewBudget(0))
	s := &Server{config: c, node: n, serving: make(chan struct{})}
	s.ctx, s.drain = context.WithCancel(context.Background())
	s.grpc = s.newGRPC(grpc.InTapHandle(s.tap), grpc.NumStreamWorkers(workers))
	return s
}

// newGRPC returns a gRPC server with all services.
func (s *Server) newGRPC(options ...grpc.ServerOption) *grpc.Server {
	g := grpc.NewServer(append(options,
		grpc.Creds(portCredentials{insecure.NewCredentials(), s.node.Budget}),
		grpc.ForceServerCodecV2(codec{}), grpc.ReadBufferSize(readBytes),
		grpc.ConnectionTimeout(api.HeaderTime), grpc.MaxHeaderListSize(api.MaxHeaderBytes),
		grpc.MaxConcurrentStreams(maxCalls), grpc.WaitForHandlers(true),
		grpc.StaticStreamWindowSize(streamWindow), grpc.StaticConnWindowSize(connWindow),
		grpc.KeepaliveParams(keepalive.ServerParameters{
			MaxConnectionIdle: api.IdleTime, MaxConnectionAge: maxAge,
			MaxConnectionAgeGrace: api.MaxTimeout, Time: pingTime, Timeout: maxAge,
		}),
		grpc.KeepaliveEnforcementPolicy(keepalive.EnforcementPolicy{
			MinTime: minPingTime, PermitWithoutStream: true,
		}),
	)...)
	r := registrar{g, s}
	apipb.RegisterMachineServer(r, &machine{server: s})
	apipb.RegisterKeyValueServer(r, apipb.UnimplementedKeyValueServer{}) // all are in direct
	apipb.RegisterServersServer(r, &servers{server: s})
	healthpb.RegisterHealthServer(r, &health{server: s})
	reflection.Register(r)
	return g
}

// Protocol implements core.Server.
func (s *Server) Protocol() core.Protocol {
	return core.Protocol{
		Name: "gRPC", Address: s.config.Listen, First: []string{"PR"},
		Full:  port.GoAway("too many connections: see --api-connections"),
		Plain: port.GoAway("the node requires TLS"), ALPN: []string{"h2"},
	}
}

// Serve implements core.Server.
func (s *Server) Serve(l net.Listener, service core.Service) error {
	id := service.Status().Node // may take a while in a gateway
	s.mu.Lock()
	s.service, s.id, s.machines = service, id, api.NewMachines(service, s.node.Guard)
	s.nodes, _ = service.(supervisor)
	if s.ctx.Err() != nil {
		s.machines.Close()
	}
	s.mu.Unlock()
	close(s.serving)
	if err := s.grpc.Serve(l); err != nil && !errors.Is(err, grpc.ErrServerStopped) {
		return fmt.Errorf("gRPC API: %w", err)
	}
	return nil
}

// Drain implements core.Server.
func (s *Server) Drain(ctx context.Context) error {
	s.drain()
	s.mu.Lock()
	machines := s.machines
	s.mu.Unlock()
	if machines != nil {
		machines.Close()
	}
	stop := context.AfterFunc(ctx, s.grpc.Stop) // ends the contexts of calls
	defer stop()
	s.grpc.GracefulStop()
	return nil
}
