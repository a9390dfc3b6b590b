package client

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"slices"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
)

// Defaults and limits of a Config.
const (
	DefaultTimeout        = 5 * time.Second
	DefaultAttemptTimeout = time.Second
	DefaultDialTimeout    = time.Second
	DefaultMaxPending     = 16384
	MaxEndpoints          = 64 // of Config and learned; the oldest learned ones are dropped
)

// Config configures a Client. A zero field means its default.
type Config struct {
	// Endpoints are API addresses, host:port, of some nodes; one is enough to find the leader.
	// If a host has several IP addresses, each is an endpoint of its own, written host@ip:port, and
	// the client follows their changes. An endpoint may also be given in that form.
	Endpoints []string
	// Cluster, if set, makes the client refuse endpoints that belong to another cluster.
	Cluster core.ClusterID
	// Machine is the machine that all requests address; default core.DefaultMachine. Requests fail
	// with core.ErrNoMachine while it does not exist. If it was dropped and created again, or
	// recovered, one request fails with ErrRestored.
	Machine string
	// Timeout bounds a request whose context has no deadline; default 5 s.
	Timeout time.Duration
	// AttemptTimeout is how long a query, or a command in a session, waits for one endpoint before
	// the client tries another; default 1 s. That time begins again while a slow link moves bytes.
	// Other commands wait until their deadline, because a second attempt could carry them out twice.
	AttemptTimeout time.Duration
	// NoSession sends commands without a session. That saves the entry that opens it, but a command
	// without an answer is not retried. In a session, up to 32 bytes of the server's limit for a
	// request's data are used by the session.
	NoSession bool
	// DialTimeout bounds connecting, including the handshake; default 1 s.
	DialTimeout time.Duration
	// MaxPending bounds the unanswered requests sent by Client.Go; default 16384.
	MaxPending int
	// Seed seeds the choice of the first endpoint and the pauses between retries; default: random.
	Seed uint64
	// Dial connects to an address; default: TCP. The Dial method of a secure.Dialer uses TLS, with
	// files that may be renewed while the client runs. Without Resolve, Dial gets host names, and a
	// name is one endpoint unless Dial passes it on to a secure.Dialer, with its context.
	Dial func(ctx context.Context, address string) (net.Conn, error)
	// Resolve, if set, returns the IP addresses of a host, as net.DefaultResolver.LookupHost does.
	// Dial then gets these in place of the name. Resolve has to return soon after ctx has ended.
	Resolve func(ctx context.Context, host string) ([]string, error)
	// TLS, if set, encrypts the connections that Dial opens. Its ServerName defaults to the host of
	// each endpoint. At an address that the client has learned from the cluster, the certificate may
	// instead be valid for the host of one of Endpoints; also with a secure.Dialer.
	TLS *tls.Config
	// Credentials holds the token, or the user and password, sent with every request. By default the
	// client is the user that its certificate names, or anonymous.
	Credentials *core.Credentials
	// Token, if set, returns the token for a request without Credentials of its own; an empty token
	// is anonymous. The Credentials and the certificate of the client then serve only for Status.
	// Token runs before each attempt, with the context of the request, and calls may overlap.
	//
	// A request keeps the identity of its first token; see KeepIdentity. If a later token is empty or
	// has another identity, the request fails with core.CodeUnauthenticated. If Token fails, the
	// request keeps its last token, or fails with ErrNoToken.
	Token func(ctx context.Context) (string, error)
	// Accept, if set, is called with the id of the node that has answered the handshake at an
	// endpoint, or zero for a gateway. An error refuses the connection. Calls may overlap.
	Accept func(endpoint string, node core.NodeID) error
	// Changed, if set, is called when a connection to a node has ended, and when the client has
	// followed its machine into another history. It must not block, nor use the client.
	Changed func()

	given  []string // the Endpoints of the user, where this package has replaced them
	dialer *dialer  // made of Dial and Resolve, or that of the client whose connections are shared
}

// Request is a request to the cluster.
type Request struct {
	Group  core.GroupID     // zero: core.DefaultGroup
	Kind   core.RequestKind // zero: core.RequestCommand
	Level  core.ReadLevel   // for queries; zero: core.Linearizable
	Data   []byte           // in the machine's encoding; must not change before the result
	Target string           // the only endpoint to ask; empty: any
	// AtLeast makes a query, at any level, wait until the node has applied the entry at this index.
	// With the Index of the reply to a command, the query reflects that command.
	AtLeast  core.Index
	MaxStale time.Duration // for queries at level core.Bounded
	Local    bool          // the node answers or refuses, and does not forward
	// Credentials are those of another client, on whose behalf the request is sent; nil: this client's
	// own. A request with Credentials is not retried if its user exceeds a quota.
	Credentials *core.Credentials
	// Trace is the parent of the spans that nodes record; nil: none.
	Trace *core.Trace
}

// Reply is the answer to a Request. Beside a *core.Failure all fields but Value are set.
type Reply struct {
	Value    []byte      // the machine's answer, in its encoding; owned by the caller
	Index    core.Index  // the command's index, or the applied index that the query saw
	Leader   core.NodeID // as known to the answering node; zero: unknown
	Endpoint string      // the endpoint that answered
	Node     core.NodeID // the node that answered
}

func (c Config) withDefaults() (Config, error) {
	if len(c.Endpoints) == 0 {
		return c, errors.New("client: no endpoint given")
	}
	if len(c.Endpoints) > MaxEndpoints {
		return c, errors.New("client: too many endpoints")
	}
	if c.given == nil {
		c.given = slices.Clone(c.Endpoints)
	}
	if c.Machine == core.DefaultMachine {
		c.Machine = ""
	}
	if err := directory.CheckName(c.Machine); err != nil && c.Machine != "" {
		return c, fmt.Errorf("client: %w: %w", core.ErrNoMachine, err)
	}
	c.Timeout = cmp.Or(max(c.Timeout, 0), DefaultTimeout)
	c.AttemptTimeout = cmp.Or(max(c.AttemptTimeout, 0), DefaultAttemptTimeout)
	c.DialTimeout = cmp.Or(max(c.DialTimeout, 0), DefaultDialTimeout)
	c.MaxPending = cmp.Or(max(c.MaxPending, 0), DefaultMaxPending)
	if c.dialer == nil {
		c.dialer = newDialer(c)
	}
	return c, nil
}
