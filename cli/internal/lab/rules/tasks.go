package rules

import (
	"context"
	_ "embed"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"net/http"
	"os"
	"regexp"
	"strconv"
	"strings"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/cmd/kv/lock"
	"github.com/tidelock-raft/tidelock/cli/internal/connect"
	"github.com/tidelock-raft/tidelock/cli/internal/program"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/transport/api"
	native "github.com/tidelock-raft/tidelock/transport/client"
	"github.com/tidelock-raft/tidelock/transport/tidelock"
)

//go:embed jobs.lua
var jobsScript string

// JobsMachine is the machine on which Tasks waits and imports.
const JobsMachine = "jobs"

// JobsScript returns the script of JobsMachine.
func JobsScript() string { return jobsScript }

const (
	lockTTL = 2 * time.Second
	// importRows is the number of rows in a file, and importBatch that in a batch.
	importRows, importBatch = 24, 3
)

// Tasks is a workload of requests that outlast a call: locks, commands that wait, and imports. The
// clocks have to be exact. One goroutine calls its methods.
type Tasks struct {
	*Workload
	locks string      // the machine of the lock
	seen  TaskHistory // guarded by Workload.mu
}

// Dialer is like Config.Dial.
type Dialer = func(ctx context.Context, address string) (net.Conn, error)

// StartTasks starts the clients of JobsMachine, and of a lock on a machine that runs kv. Each of
// holders connects a client of the lock, on a host of its own.
func StartTasks(c Config, t Truth, locks string, holders []Dialer) *Tasks {
	w := &Tasks{Workload: newWorkload(c, t), locks: locks}
	for _, dial := range holders {
		w.startAll(func(ctx context.Context, r *rand.Rand) { w.hold(ctx, r, dial) })
	}
	w.startAll(w.add, w.importFiles,
		func(ctx context.Context, r *rand.Rand) { w.take(ctx, r, w.takeByGo) },
		func(ctx context.Context, r *rand.Rand) { w.take(ctx, r, w.takeByHTTP) })
	return w
}

// Finish is Workload.Finish.
func (w *Tasks) Finish() *TaskHistory {
	time.Sleep(time.Until(w.period().Since.Add(SettleTime + 3*wakeTime)))
	w.seen.End = time.Now()
	w.Stop()
	time.Sleep(wakeTime) // for the commands of clients that have just left
	w.seen.Taken, w.seen.Rows, w.seen.History = w.list("taken"), w.list("rows"), &w.history
	return &w.seen
}

// list returns the fields of each line that a query returns, by the first.
func (w *Tasks) list(query string) map[string][]string {
	c := w.adminClient(JobsMachine, w.period().Nodes...)
	defer c.Close()
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	text, err := callText(ctx, c, core.RequestQuery, query)
	w.recordError(err)
	lines := map[string][]string{}
	for line := range strings.Lines(text) {
		fields := strings.Fields(line)
		lines[fields[0]] = fields[1:]
	}
	return lines
}

// hold is a client that works under a lock again and again, sometimes for several of its lifetimes.
func (w *Tasks) hold(ctx context.Context, r *rand.Rand, dial Dialer) {
	for pause(ctx, r, 200*time.Millisecond) {
		o := lock.Options{Name: "l", TTL: lockTTL, Wait: -1}
		o.Timeout, o.Streams = callTime, program.Streams{Out: io.Discard, Err: io.Discard}
		for _, n := range w.period().Nodes {
			o.Endpoints = append(o.Endpoints, connect.Endpoint{ID: n.ID, Address: n.API})
		}
		o.Connect = func(c native.Config) (connect.Client, error) {
			own := w.adminConfig(w.locks)
			c.Dial, c.Seed, c.Machine, c.Credentials = dial, own.Seed, own.Machine, own.Credentials
			return connect.Dial(c)
		}
		var h Holding
		work := time.Duration(r.Int64N(int64(5*lockTTL))) >> (2 * r.IntN(3))
		h.Err = lock.Hold(ctx, o, func(alive context.Context, token string) {
			h.Begin, h.Token = time.Now(), number(token)
			select {
			case <-time.After(work):
			case <-ctx.Done():
			case <-alive.Done():
				h.IsKilled = true
			}
			h.End = time.Now()
		})
		if !h.Begin.IsZero() {
			w.note(func(*History) { w.seen.Holdings = append(w.seen.Holdings, h) })
		}
	}
}

// number returns the number in a text, or zero.
func number(text string) int64 {
	n, _ := strconv.ParseInt(text, 10, 64)
	return n
}

// add is a client that adds jobs.
func (w *Tasks) add(ctx context.Context, r *rand.Rand) {
	c := w.adminClient(JobsMachine, w.period().Nodes...)
	defer c.Close()
	for pause(ctx, r, time.Second) {
		job := w.newID()
		if _, err := callText(ctx, c, core.RequestCommand, "add", job); err == nil {
			w.note(func(*History) { w.seen.Jobs = append(w.seen.Jobs, Job{job, time.Now()}) })
		}
	}
}

// take is a client that waits for jobs. Sometimes it leaves early.
func (w *Tasks) take(
	ctx context.Context, r *rand.Rand, by func(context.Context, *rand.Rand, *Take),
) {
	for pause(ctx, r, 100*time.Millisecond) {
		t := Take{Attempt: w.newID(), Most: pick(r, []time.Duration{300e6, 3e9, 20e9})}
		stay := t.Most + quietTime
		if r.IntN(5) == 0 {
			stay = time.Duration(r.Int64N(int64(time.Second)))
		}
		ctx, leave := context.WithCancel(ctx)
		timer := time.AfterFunc(stay, leave) // a deadline would shorten the wait
		t.Begin = time.Now()
		by(ctx, r, &t)
		t.End = time.Now()
		timer.Stop()
		leave()
		w.note(func(*History) { w.seen.Takes = append(w.seen.Takes, t) })
	}
}

func (w *Tasks) takeByGo(ctx context.Context, _ *rand.Rand, t *Take) {
	c, err := tidelock.DialConfig(ctx, w.adminConfig(JobsMachine, w.period().Nodes...))
	t.Begin = time.Now()
	if err != nil {
		t.Outcome, t.Text = Later, err.Error()
		return
	}
	defer c.Close()
	t.Outcome = Done
	if t.Text, err = tidelock.Wait[string](ctx, c, t.Most, "take", t.Attempt); err != nil {
		o := api.OutcomeOf(err)
		t.Outcome, t.Text = outcomeOf(o.HTTP, o.Carried != api.No), err.Error()
	}
}

func (w *Tasks) takeByHTTP(ctx context.Context, r *rand.Rand, t *Take) {
	l := w.openHTTP(pick(r, w.period().targets()).API)
	defer l.close()
	response, err := l.send(ctx, http.MethodPost, "/v1/machines/"+JobsMachine+"/commands/take",
		"["+quoted(t.Attempt)+"]",
		map[string]string{"Raft-Wait": t.Most.String(), "Authorization": bearer(w.config.Users.App)})
	var body struct{ Value, Outcome, Message string }
	if err == nil {
		defer response.Body.Close()
		err = json.NewDecoder(response.Body).Decode(&body)
	}
	switch {
	case err != nil:
		t.Outcome, t.Text = Unknown, err.Error()
	case response.StatusCode == http.StatusOK:
		t.Outcome, t.Text = Done, body.Value
	default:
		t.Outcome, t.Text = outcomeOf(response.StatusCode, body.Outcome == "unknown"), body.Message
	}
}

// importFiles is an operator who imports files, interrupts the imports, and resumes them.
func (w *Tasks) importFiles(ctx context.Context, r *rand.Rand) {
	for pause(ctx, r, 2*time.Second) {
		file := Import{Name: w.newID()}
		text := "id\n"
		for n := range importRows {
			text += file.row(n) + "\n"
		}
		path, err := w.writeFile(file.Name+".csv", text)
		if err != nil {
			return
		}
		for isDone := false; !isDone && ctx.Err() == nil; pause(ctx, r, 200*time.Millisecond) {
			limit := time.Duration(r.Int64N(int64(5*time.Second))) >> r.IntN(10)
			attempt := w.importOnce(ctx, path, limit)
			file.Attempts, isDone = append(file.Attempts, attempt), attempt.Err == nil
		}
		w.note(func(*History) { w.seen.Imports = append(w.seen.Imports, file) })
	}
}

// progressLine matches what an import that has stopped says about its rows.
var progressLine = regexp.MustCompile(
	`(\d+) of \d+ rows are imported(?:, and perhaps the next (\d+))?`)

// importOnce runs raft-client import, and interrupts it after a time.
func (w *Tasks) importOnce(ctx context.Context, path string, limit time.Duration) ImportAttempt {
	ctx, interrupt := context.WithCancel(ctx)
	defer interrupt()
	defer time.AfterFunc(limit, interrupt).Stop()
	words := []string{
		"import", path, "--command", "row", "--batch", fmt.Sprint(importBatch),
		"--on-machine", JobsMachine,
	}
	if _, err := os.Stat(path + ".import"); !errors.Is(err, os.ErrNotExist) {
		words = append(words, "--resume")
	}
	a := ImportAttempt{Span: Span{Begin: time.Now()}}
	_, a.Err = w.Operate(ctx, words...)
	a.End = time.Now()
	if a.Err == nil {
		a.Rows, a.HasCount = importRows, true
	} else if said := progressLine.FindStringSubmatch(a.Err.Error()); said != nil {
		a.Rows, a.Perhaps, a.HasCount = int(number(said[1])), int(number(said[2])), true
	}
	return a
}
