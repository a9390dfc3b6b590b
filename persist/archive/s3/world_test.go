package s3_test

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"os"
	"strings"
	"sync"
	"testing"
	"testing/synctest"

	"github.com/johannesboyne/gofakes3"
	"github.com/johannesboyne/gofakes3/backend/s3mem"
	"github.com/minio/minio-go/v7"

	"github.com/tidelock-raft/tidelock/persist/archive"
	"github.com/tidelock-raft/tidelock/persist/archive/s3"
)

type dialer = func(ctx context.Context, network, address string) (net.Conn, error)

// TestMain removes the variables of AWS, and lets the package dial only 127.0.0.1. So no test can
// reach a default endpoint.
func TestMain(m *testing.M) {
	for _, entry := range os.Environ() {
		if name, _, _ := strings.Cut(entry, "="); strings.HasPrefix(name, "AWS_") {
			os.Unsetenv(name)
		}
	}
	minio.DefaultTransport = transportWith(
		func(ctx context.Context, network, address string) (net.Conn, error) {
			if !strings.HasPrefix(address, "127.0.0.1:") {
				return nil, fmt.Errorf("a test must not dial %s", address)
			}
			return new(net.Dialer).DialContext(ctx, network, address)
		})
	m.Run()
}

func transportWith(dial dialer) func(bool) (*http.Transport, error) {
	return func(bool) (*http.Transport, error) {
		return &http.Transport{DialContext: dial, DisableCompression: true}, nil
	}
}

// world is a store with the bucket "backups" in a bubble. Every connection leads to it through
// memory, whatever the address.
type world struct {
	*testing.T
	store http.Handler
	ctx   context.Context // counts the retries
	conns chan net.Conn

	mu       sync.Mutex
	fault    func(w http.ResponseWriter, r *http.Request) (isDone bool)
	requests []*http.Request
	retries  int
}

func inWorld(t *testing.T, test func(*world)) {
	before := minio.DefaultTransport
	defer func() { minio.DefaultTransport = before }()
	synctest.Test(t, func(t *testing.T) {
		backend := s3mem.New()
		check(t, backend.CreateBucket("backups"))
		w := &world{T: t, store: gofakes3.New(backend).Server(), conns: make(chan net.Conn)}
		w.ctx = archive.OnRetry(t.Context(), func(error) { w.retries++ })
		minio.DefaultTransport = transportWith(func(context.Context, string, string) (net.Conn, error) {
			client, server := net.Pipe()
			w.conns <- server
			return client, nil
		})
		server := &http.Server{Handler: w}
		go server.Serve(w) // ends with Close
		defer server.Close()
		test(w)
	})
}

func (w *world) Accept() (net.Conn, error) {
	if c, ok := <-w.conns; ok {
		return c, nil
	}
	return nil, net.ErrClosed
}

func (w *world) Close() error {
	close(w.conns)
	return nil
}

func (w *world) Addr() net.Addr { return &net.TCPAddr{} }

func (w *world) ServeHTTP(to http.ResponseWriter, r *http.Request) {
	if strings.HasPrefix(r.Host, "backups.") { // the bucket is in the name of the host
		r.URL.Path = "/backups" + r.URL.Path
	}
	w.mu.Lock()
	fault := w.fault
	w.requests = append(w.requests, r)
	w.mu.Unlock()
	if fault == nil || !fault(to, r) {
		w.store.ServeHTTP(to, r)
	}
}

// seen returns the requests since the last strike.
func (w *world) seen() []*http.Request {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.requests
}

// strike sets the fault, and forgets the requests.
func (w *world) strike(fault func(http.ResponseWriter, *http.Request) bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.fault, w.requests, w.retries = fault, nil, 0
}

func (w *world) open(endpoint string) *s3.Bucket {
	b, err := s3.New(s3.Config{
		Endpoint: endpoint, Region: "north", Bucket: "backups", AccessKey: "key", SecretKey: "secret",
	})
	check(w.T, err)
	return b
}

func refuse(to http.ResponseWriter, status int, code string) bool {
	to.WriteHeader(status)
	fmt.Fprintf(to, "<Error><Code>%s</Code><Message>no</Message></Error>", code)
	return true
}
