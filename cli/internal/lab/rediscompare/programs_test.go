//go:build redis

package main

import (
	"bufio"
	"context"
	"crypto/sha256"
	"encoding/base64"
	"fmt"
	"io"
	"math"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/lab/testcluster"
)

// The sizes of payloads.
const minJobBytes, maxJobBytes = 100, 200_000

// program is a job queue. Its commands run in testdata, with REDIS_URL and RECORD in their
// environment.
//
// The producer reads jobs as lines "NUMBER KIND PAYLOAD", and answers each with "accepted" or an
// error. A job of the kind delayed is due after 2 s, and one of the kind retried fails once. The
// worker appends "NUMBER SHA-256" of each finished job to the file RECORD. Jobs of Sidekiq do not
// finish while there is a file RECORD.hold.
type program struct {
	name             string
	producer, worker []string
	kinds            []string // of its jobs, in turn
	isSlow           bool     // it gets half as many jobs
	hasTimeout       bool     // its default is shorter than an outage; TIMEOUT sets one in seconds
}

// queue is a program that runs.
type queue struct {
	program
	t      *testing.T
	env    []string
	record string   // the name of the file
	log    *os.File // of the producer and the worker

	in      io.Writer // of the producer
	out     *bufio.Scanner
	random  *rand.ChaCha8
	jobs    []job  // by number
	stop    func() // ends the worker
	crashes int    // of the worker; read after stop
}

// job is a job that was given to a producer.
type job struct {
	kind, sum, answer string
	size              int
}

// startQueue starts the producer and the worker. They end with ctx.
func startQueue(ctx context.Context, t *testing.T, p program, env ...string) *queue {
	dir := t.TempDir()
	q := &queue{
		program: p, t: t, record: filepath.Join(dir, "record"),
		random: rand.NewChaCha8(sha256.Sum256([]byte(p.name))),
	}
	q.env = append(env, "RECORD="+q.record, "PYTHONDONTWRITEBYTECODE=1", "LC_ALL=C.UTF-8")
	check(t, os.WriteFile(q.record, nil, 0o600))
	var err error
	q.log, err = os.Create(filepath.Join(dir, "log"))
	check(t, err)
	producer := q.command(ctx, p.producer)
	q.in, err = producer.StdinPipe()
	check(t, err)
	out, err := producer.StdoutPipe()
	check(t, err)
	q.out = bufio.NewScanner(out)
	check(t, producer.Start())
	q.startWorker(ctx)
	t.Cleanup(func() {
		q.stop()
		_ = producer.Wait() // it was killed
		check(t, q.log.Close())
	})
	return q
}

// command returns a command that is killed with its children when ctx ends.
func (q *queue) command(ctx context.Context, args []string) *exec.Cmd {
	c := exec.CommandContext(ctx, args[0], args[1:]...)
	c.Dir, c.Env, c.Stderr = "testdata", append(os.Environ(), q.env...), q.log
	c.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	c.Cancel = func() error { return syscall.Kill(-c.Process.Pid, syscall.SIGKILL) }
	return c
}

// startWorker runs the worker, and like a supervisor starts it again whenever it exits.
func (q *queue) startWorker(ctx context.Context) {
	ctx, cancel := context.WithCancel(ctx)
	done := make(chan struct{})
	q.stop = func() { cancel(); <-done }
	go func() { // ends with ctx
		defer close(done)
		for {
			worker := q.command(ctx, q.worker)
			worker.Stdout = q.log
			fmt.Fprintln(q.log, "the worker has ended:", worker.Run())
			if worker.Process != nil {
				_ = worker.Cancel() // it may have left children
			}
			if !testcluster.Sleep(ctx, time.Second) {
				return
			}
			q.crashes++
		}
	}()
}

// submit gives the producer a job, and waits for its answer. Sizes are spread evenly on a
// logarithmic scale, and each kind gets all of them.
func (q *queue) submit() {
	const sizes = 13
	number := len(q.jobs)
	size := minJobBytes * math.Pow(maxJobBytes/minJobBytes, float64(number%sizes)/(sizes-1))
	j := job{kind: q.kinds[number%len(q.kinds)], size: int(math.Round(size))}
	payload := make([]byte, j.size)
	_, _ = q.random.Read(payload) // RQ would compress anything else
	line := fmt.Sprint(number, " ", j.kind, " ", base64.StdEncoding.EncodeToString(payload)[:j.size])
	j.sum = fmt.Sprintf("%x", sha256.Sum256([]byte(line)))
	if _, err := fmt.Fprintln(q.in, line); err != nil || !q.out.Scan() {
		j.answer = "the producer has ended"
	} else {
		j.answer = q.out.Text()
	}
	q.jobs = append(q.jobs, j)
}

// runs returns how often each job has run, and the lines of the record that match no job.
func (q *queue) runs() (counts []int, wrong []string) {
	text, err := os.ReadFile(q.record)
	check(q.t, err)
	counts = make([]int, len(q.jobs))
	for line := range strings.Lines(string(text)) {
		first, sum, _ := strings.Cut(line, " ")
		switch n, err := strconv.Atoi(first); {
		case !strings.HasSuffix(line, "\n"): // it is being written
		case err != nil || n >= len(q.jobs) || sum != q.jobs[n].sum+"\n":
			wrong = append(wrong, line)
		default:
			counts[n]++
		}
	}
	return counts, wrong
}

// missing names the jobs that were accepted and have not run.
func (q *queue) missing() (names []string) {
	counts, _ := q.runs()
	for n, j := range q.jobs {
		if j.answer == "accepted" && counts[n] == 0 {
			names = append(names, fmt.Sprintf("job %d (%s, %d bytes)", n, j.kind, j.size))
		}
	}
	return names
}

// judge stops the worker, and reports what it has done. If isPaused, its clients should have
// noticed nothing but pauses, so each job must have been accepted.
func (q *queue) judge(isPaused bool) {
	q.stop()
	counts, wrong := q.runs()
	lost := q.missing()
	var refused, repeated []string
	for n, j := range q.jobs {
		if j.answer != "accepted" {
			refused = append(refused, fmt.Sprintf("job %d: %s", n, j.answer))
		}
		if counts[n] > 1 {
			repeated = append(repeated, fmt.Sprintf("job %d has run %d times", n, counts[n]))
		}
	}
	q.t.Logf("%s: %d jobs accepted, %d lost, %d repeated; %d not accepted; %d exits of the worker",
		q.name, len(q.jobs)-len(refused), len(lost), len(repeated), len(refused), q.crashes)
	var faults []string
	for _, name := range lost {
		faults = append(faults, name+" is lost")
	}
	for _, line := range wrong {
		faults = append(faults, fmt.Sprintf("no job has the checksum of %q", line))
	}
	if isPaused || len(refused) > len(q.jobs)/2 {
		faults = slices.Concat(faults, refused)
	}
	if len(faults) > 0 {
		q.t.Errorf("%s:\n%s\nits log:\n%s", q.name, strings.Join(faults, "\n"), tail(q.log.Name()))
	}
}

// tail returns the end of a log.
func tail(name string) string {
	const maxBytes = 16 << 10
	text, err := os.ReadFile(name)
	if err != nil {
		return err.Error()
	}
	return string(text[max(0, len(text)-maxBytes):])
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
