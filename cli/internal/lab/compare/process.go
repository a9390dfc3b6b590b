package main

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/lab/compare/front"
	"github.com/tidelock-raft/tidelock/cli/internal/lab/compare/system"
)

// process is a replica in a separate process, `compare node`.
//
// The process prints its address, and then a line for each line of its standard input: true, false
// or an error.
type process struct {
	address string
	command *exec.Cmd
	in      io.WriteCloser

	mu  sync.Mutex // one question at a time
	out *bufio.Reader
}

// Questions to a process.
const (
	askProcs    = "procs"    // and a number: sets GOMAXPROCS
	askLeads    = "leads"    // whether it is the leader
	askHolds    = "holds"    // and a key: whether its own state has the key
	askSnapshot = "snapshot" // takes a snapshot
	askProfile  = "profile"  // and a file: see profiler.toggle
)

// setup has the settings of replicas. The zero value means the defaults of the system.
type setup struct {
	Election  time.Duration
	Snapshots int // entries between snapshots, for systems without a call for it
	Procs     int
	Certs     string // see system.Config
}

// startProcess starts a replica with its data under dir, and waits for its address.
func startProcess(
	s system.System, id int, peers []string, dir string, how setup,
) (*process, error) {
	program, err := os.Executable()
	if err != nil {
		return nil, err
	}
	p := &process{command: exec.Command(program, "node", "-system", s.Name, "-id", strconv.Itoa(id),
		"-peers", strings.Join(peers, ","), "-dir", dir, "-election", how.Election.String(),
		"-snapshots", strconv.Itoa(how.Snapshots), "-certs", how.Certs)}
	p.command.Stderr = os.Stderr
	if how.Procs > 0 {
		p.command.Env = append(os.Environ(), "GOMAXPROCS="+strconv.Itoa(how.Procs))
	}
	in, inErr := p.command.StdinPipe()
	out, outErr := p.command.StdoutPipe()
	if err := errors.Join(inErr, outErr); err != nil {
		return nil, err
	}
	if err := p.command.Start(); err != nil {
		return nil, err
	}
	p.in, p.out = in, bufio.NewReader(out)
	line, err := p.out.ReadString('\n')
	if err != nil {
		return nil, errors.Join(fmt.Errorf("replica %d of %s does not come up: %w", id, s.Name, err),
			p.Close())
	}
	p.address = strings.TrimSpace(line)
	return p, nil
}

// ask sends a question and returns the answer.
func (p *process) ask(words ...string) (bool, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if _, err := fmt.Fprintln(p.in, strings.Join(words, " ")); err != nil {
		return false, err
	}
	line, err := p.out.ReadString('\n')
	if err != nil {
		return false, err
	}
	answer, err := strconv.ParseBool(strings.TrimSpace(line))
	if err != nil {
		return false, errors.New(strings.TrimSpace(line))
	}
	return answer, nil
}

// kill kills the process with SIGKILL.
func (p *process) kill() error {
	err := p.command.Process.Kill()
	_ = p.command.Wait() // returns an error because the process was killed; closes the pipes
	return err
}

// Close shuts the process down. It does nothing if the process was killed.
func (p *process) Close() error {
	if p.command.ProcessState != nil {
		return nil
	}
	return errors.Join(p.in.Close(), p.command.Wait())
}

// serveNode is `compare node`: it serves clients, and answers questions until its standard input
// ends.
func serveNode(s system.System, c system.Config) error {
	n, err := openNode(s, c)
	if err != nil {
		return err
	}
	serve := s.Serve
	if serve == nil {
		serve = front.Serve
	}
	server, err := serve(n, loopback()+":0")
	if err != nil {
		return errors.Join(err, n.Close())
	}
	fmt.Println(server.Addr())
	var p profiler
	_ = syscall.SetNonblock(syscall.Stdin, true) // or a waiting read holds a thread of the scheduler
	lines := bufio.NewScanner(os.NewFile(uintptr(syscall.Stdin), "stdin"))
	for lines.Scan() {
		if answer, err := answer(n, &p, lines.Text()); err != nil {
			fmt.Println(strings.ReplaceAll(err.Error(), "\n", "; "))
		} else {
			fmt.Println(answer)
		}
	}
	return errors.Join(lines.Err(), server.Close(), n.Close())
}

var errQuestion = errors.New("not a question that this replica can answer")

func answer(n system.Node, p *profiler, line string) (bool, error) {
	word, rest, _ := strings.Cut(line, " ")
	switch word {
	case askProcs:
		procs, err := strconv.Atoi(rest)
		if err == nil {
			runtime.GOMAXPROCS(procs)
		}
		return err == nil, err
	case askProfile:
		return true, p.toggle(rest)
	case askLeads:
		return n.Leads(), nil
	case askHolds:
		if holder, ok := n.(system.Holder); ok {
			return holder.Holds(rest), nil
		}
	case askSnapshot:
		if taker, ok := n.(system.Snapshotter); ok {
			return true, taker.Snapshot()
		}
	}
	return false, fmt.Errorf("%w: %q", errQuestion, line)
}

func openNode(s system.System, c system.Config) (system.Node, error) {
	c.Dir = filepath.Join(c.Dir, strconv.Itoa(c.ID))
	if err := os.MkdirAll(c.Dir, 0o700); err != nil {
		return nil, err
	}
	n, err := s.Open(c)
	if err != nil {
		return nil, fmt.Errorf("open replica %d of %s: %w", c.ID, s.Name, err)
	}
	return n, nil
}
