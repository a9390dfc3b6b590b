package supervisor

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"os"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/sleep"
	"github.com/tidelock-raft/tidelock/persist/vfs"
	"github.com/tidelock-raft/tidelock/transport/api"
	"github.com/tidelock-raft/tidelock/transport/client"
)

// Pause is the time between two checks of a condition.
const Pause = 25 * time.Millisecond

// ErrNotRunning is returned by Do if a directory has no supervisor.
var ErrNotRunning = errors.New("no cluster is running")

// Launch starts the supervisor of a plan in the background. If it ends before this process does,
// ended receives its last state.
func Launch(plan Plan) (ended <-chan State, err error) {
	text, err := json.Marshal(plan)
	if err != nil {
		return nil, err
	}
	p, err := prepare(plan.Gateway, supervisorVariable, LogPath(plan.Dir, 0))
	if err != nil {
		return nil, err
	}
	p.Stdin = bytes.NewReader(text)
	reports, err := p.StdoutPipe()
	if err == nil {
		err = p.Start()
	}
	if err != nil {
		return nil, errors.Join(fmt.Errorf("start the gateway: %w", err), p.log.Close())
	}
	last := make(chan State, 1)
	go func() { // ends with either process
		defer p.log.Close()
		last <- p.watch(reports, func(*State) {})
	}()
	return last, nil
}

// IsRunning reports whether a directory has a supervisor.
func IsRunning(dir string) (bool, error) {
	if _, err := os.Stat(lockPath(dir)); errors.Is(err, fs.ErrNotExist) {
		return false, nil
	}
	lock, err := vfs.OS().Lock(lockPath(dir))
	switch {
	case errors.Is(err, vfs.ErrLocked):
		return true, nil
	case err != nil:
		return false, err
	}
	return false, lock.Close()
}

// Do has the supervisor of a directory carry out an operation, and returns the status after it. It
// waits for a supervisor that is starting.
func Do(ctx context.Context, dir string, op Operation, id core.NodeID) (Status, error) {
	for {
		switch isRunning, err := IsRunning(dir); {
		case err != nil:
			return Status{}, err
		case !isRunning:
			return Status{}, exit.Mark(fmt.Errorf("%w in %s; tidelock up starts one", ErrNotRunning, dir),
				client.ErrUnavailable)
		}
		var at contact
		if err := Load(contactPath(dir), &at); err == nil {
			return at.send(ctx, op, id)
		} else if !errors.Is(err, fs.ErrNotExist) || sleep.For(ctx, Pause) != nil {
			return Status{}, err
		}
	}
}

func (c contact) send(ctx context.Context, op Operation, id core.NodeID) (s Status, err error) {
	url := fmt.Sprintf("http://127.0.0.1:%d/%s/%d", c.Port, op, id)
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, url, nil)
	if err != nil {
		return s, err
	}
	request.Header.Set("Authorization", c.Secret)
	response, err := (&http.Transport{DisableKeepAlives: true}).RoundTrip(request)
	if err != nil {
		return s, exit.Mark(fmt.Errorf("the gateway does not answer: %w", err), client.ErrUnavailable)
	}
	defer response.Body.Close()
	answer := json.NewDecoder(io.LimitReader(response.Body, maxMessageBytes))
	if response.StatusCode == http.StatusOK {
		if err = answer.Decode(&s); err == nil && len(s.Nodes) != len(s.Plan.Nodes) {
			err = fmt.Errorf("the gateway has %d nodes, but reports on %d; check that it runs the same "+
				"release as this command", len(s.Plan.Nodes), len(s.Nodes))
		}
		return s, err
	}
	var body api.Body
	if answer.Decode(&body) != nil {
		return s, fmt.Errorf("the gateway answers %s", response.Status)
	}
	err = errors.New(body.Message)
	if body.Error == "invalid" {
		err = exit.Mark(err, exit.ErrUsage)
	}
	return s, err
}

// Down stops the cluster of a directory, and waits until all its nodes have ended.
func Down(ctx context.Context, dir string) error {
	for {
		_, err := Do(ctx, dir, down, 0) // a supervisor may end before it has answered
		if errors.Is(err, ErrNotRunning) {
			return nil
		}
		if err != nil && !errors.Is(err, client.ErrUnavailable) && !errors.Is(err, io.ErrUnexpectedEOF) {
			return err
		}
		if late := sleep.For(ctx, Pause); late != nil {
			return errors.Join(fmt.Errorf("the cluster in %s has not stopped: %w", dir, late), err)
		}
	}
}
