package e2e

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
)

// unattended restarts the only node of a cluster, and waits until it answers. A shell redirects its
// standard streams, or stderr replaces standard error.
func unattended(
	t *testing.T, c *Cluster, streams string, stderr *os.File, flags ...string,
) *Process {
	t.Helper()
	n := c.Node(1)
	n.Stop(t)
	script := `exec "$0" "$@" ` + streams
	words := []string{"-c", script, filepath.Join(c.programs.dir, "raft-node")}
	words = append(append(words, n.args...), flags...)
	start := func() *Process {
		command := exec.Command("sh", words...)
		command.Dir = c.Dir
		if stderr != nil {
			command.Stderr = stderr
		}
		return launch(t, command)
	}
	p := start()
	Eventually(t, "the node to answer", func() bool {
		select {
		case <-p.process.Ended(): // its port was in use as the local port of a connection
			p = start()
		default:
		}
		return c.Client(t, "put", "a", "1", "--timeout", "1s").Code == exit.OK
	})
	return p
}

// TestReaderOfTheLogEnds closes the pipe to which a node logs, and sends signals that must not end
// the node.
func TestReaderOfTheLogEnds(t *testing.T) {
	c := programs.Cluster(t, 1)
	r, w, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	defer w.Close()
	p := unattended(t, c, "", w, "--trace-rpc")
	if err := r.Close(); err != nil {
		t.Fatal(err)
	}
	for _, s := range []syscall.Signal{
		syscall.SIGHUP, syscall.SIGPIPE, syscall.SIGTTOU, syscall.SIGUSR1, syscall.SIGUSR2,
	} {
		p.Signal(t, s)
		c.Client(t, "put", "a", s.String()).Want(t, exit.OK, "OK")
	}
	if code := p.Stop(t); code != exit.OK {
		t.Errorf("got code %d, want %d", code, exit.OK)
	}
}

// TestLogIsNotRead does not read the pipe to which a node logs. The full pipe must delay neither
// commands nor the shutdown, and a later reader gets the newest lines.
func TestLogIsNotRead(t *testing.T) {
	c := programs.Cluster(t, 1)
	r, w, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	defer r.Close()
	p := unattended(t, c, "", w)
	fill(t, w)
	p.Signal(t, syscall.SIGHUP) // the node logs it, and the writer blocks
	for range 3 {
		c.Client(t, "put", "a", "1").Want(t, exit.OK, "OK")
	}
	p.Signal(t, syscall.SIGTERM)
	if err := w.Close(); err != nil {
		t.Fatal(err)
	}
	log, err := io.ReadAll(r)
	if err != nil {
		t.Fatal(err)
	}
	if code := p.Wait(t); code != exit.OK || !strings.Contains(string(log), "node is stopping") {
		t.Errorf("got code %d and %d bytes without the last line", code, len(log))
	}
}

// TestGatewayOutlivesTheReaderOfItsLog, be that gone or no longer reading.
func TestGatewayOutlivesTheReaderOfItsLog(t *testing.T) {
	c := programs.Cluster(t, 1)
	for _, isGone := range []bool{true, false} {
		r, w, err := os.Pipe()
		if err != nil {
			t.Fatal(err)
		}
		defer r.Close()
		defer w.Close()
		fill(t, w)
		if isGone {
			r.Close()
		}
		address := fmt.Sprintf("127.0.0.1:%d", FreePorts(t, 1)[0])
		command := exec.Command(filepath.Join(c.programs.dir, "tidelock"), "gateway",
			"--listen", address, "--nodes", c.Endpoints(), "--drain-delay", "0s")
		command.Stderr = w
		p := launch(t, command)
		Eventually(t, "the gateway to answer", func() bool {
			response, err := (&http.Client{Timeout: time.Second}).Get("http://" + address + "/readyz")
			return err == nil && response.Body.Close() == nil && response.StatusCode == http.StatusOK
		})
		if code := p.Stop(t); code != exit.OK {
			t.Errorf("reader gone %t: got code %d, want %d", isGone, code, exit.OK)
		}
	}
}

// fill writes to a pipe until it is full.
func fill(t *testing.T, w *os.File) {
	t.Helper()
	raw, err := w.SyscallConn()
	if err != nil {
		t.Fatal(err)
	}
	line := []byte(strings.Repeat("x", 63) + "\n")
	var full error
	err = raw.Control(func(fd uintptr) {
		err := syscall.SetNonblock(int(fd), true)
		for err == nil {
			_, err = syscall.Write(int(fd), line)
		}
		full = errors.Join(err, syscall.SetNonblock(int(fd), false))
	})
	if err != nil || !errors.Is(full, syscall.EAGAIN) {
		t.Fatal(err, full)
	}
}

// TestClosedStreams starts a node without standard streams. It must run, and not write its log to a
// file that has got the descriptor of a stream.
func TestClosedStreams(t *testing.T) {
	c := programs.Cluster(t, 1)
	p := unattended(t, c, "<&- >&- 2>&-", nil)
	p.Signal(t, syscall.SIGHUP)
	c.Client(t, "put", "b", "1").Want(t, exit.OK, "OK")
	if code := p.Stop(t); code != exit.OK {
		t.Errorf("got code %d, want %d", code, exit.OK)
	}
	c.Node(1).Restart(t)
	c.Client(t, "get", "b").Want(t, exit.OK, "1")
}
