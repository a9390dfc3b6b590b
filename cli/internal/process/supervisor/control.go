package supervisor

import (
	"context"
	"crypto/rand"
	"crypto/subtle"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strconv"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/persist/vfs"
	"github.com/tidelock-raft/tidelock/transport/api"
)

// Operation is a request of a command. It is sent as POST /OPERATION/NODE to a port of its own on
// the loopback address, so that it needs neither a majority nor a user of the cluster. Any process
// that can read the contact file may send it. The answer is a Status, or an api.Body.
type Operation string

// The operations.
const (
	Look  Operation = "look"
	Start Operation = "start"
	Stop  Operation = "stop"
	Kill  Operation = "kill"
	down  Operation = "down"
)

// lockTime is how long a supervisor waits for a command that tests the lock.
const lockTime = time.Second

// contact is the content of the contact file. It is valid while the lock is held.
type contact struct {
	Port   uint16
	Secret string
}

func contactPath(dir string) string { return filepath.Join(dir, "supervisor.json") }
func lockPath(dir string) string    { return filepath.Join(dir, "supervisor.lock") }

// lockDir locks the directory of a cluster, and removes the contact of an earlier supervisor.
func lockDir(dir string) (io.Closer, error) {
	lock, err := vfs.OS().Lock(lockPath(dir))
	for end := time.Now().Add(lockTime); errors.Is(err, vfs.ErrLocked) && time.Now().Before(end); {
		time.Sleep(Pause)
		lock, err = vfs.OS().Lock(lockPath(dir))
	}
	if err != nil {
		return nil, fmt.Errorf("supervise the cluster in %s: %w", dir, err)
	}
	if err := os.RemoveAll(contactPath(dir)); err != nil {
		return nil, errors.Join(err, lock.Close())
	}
	return lock, nil
}

// listen serves operations until the result is closed.
func (s *Supervisor) listen() (io.Closer, error) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return nil, fmt.Errorf("listen for commands: %w", err)
	}
	own := contact{uint16(l.Addr().(*net.TCPAddr).Port), rand.Text()}
	if err := Save(contactPath(s.plan.Dir), own); err != nil {
		return nil, errors.Join(err, l.Close())
	}
	mux := http.NewServeMux()
	mux.HandleFunc("POST /{operation}/{node}", func(w http.ResponseWriter, r *http.Request) {
		if subtle.ConstantTimeCompare([]byte(r.Header.Get("Authorization")), []byte(own.Secret)) != 1 {
			http.Error(w, "this port is internal to tidelock up; clients use the API port of a node",
				http.StatusForbidden)
			return
		}
		id, _ := strconv.ParseUint(r.PathValue("node"), 10, 64) // no node has the id zero
		if err := s.do(r.Context(), Operation(r.PathValue("operation")), core.NodeID(id)); err != nil {
			w.WriteHeader(http.StatusConflict)
			_ = json.NewEncoder(w).Encode(api.BodyOf(err)) // the command reports a missing answer
			return
		}
		_ = json.NewEncoder(w).Encode(s.status())
	})
	server := &http.Server{Handler: mux, ReadTimeout: 2 * stopTime, MaxHeaderBytes: api.MaxHeaderBytes}
	go func() { _ = server.Serve(l) }() // ends with Close
	return server, nil
}

func (s *Supervisor) do(ctx context.Context, op Operation, id core.NodeID) error {
	switch op {
	case Look:
		return nil
	case Start:
		return s.StartNode(ctx, id)
	case Stop:
		return s.StopNode(ctx, id)
	case Kill:
		return s.end(ctx, id, (*child).kill)
	case down:
		s.stop()
		return nil
	}
	return api.Malformed("unknown operation %q", op)
}

// Save replaces a file by one with v in JSON, which only its owner can read.
func Save(path string, v any) error {
	text, err := json.Marshal(v)
	if err == nil {
		err = os.WriteFile(path+".tmp", text, 0o600)
	}
	if err != nil {
		return err
	}
	return os.Rename(path+".tmp", path)
}

// Load reads a file that Save has written.
func Load(path string, v any) error {
	text, err := vfs.ReadFile(vfs.OS(), path, maxMessageBytes)
	if err == nil {
		err = json.Unmarshal(text, v)
	}
	if err != nil {
		return fmt.Errorf("read %s: %w", path, err)
	}
	return nil
}
