package loads

import (
	"bytes"
	"context"
	"errors"
	"io"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/lab/faults"
	"github.com/tidelock-raft/tidelock/cli/internal/lab/rules"
	"github.com/tidelock-raft/tidelock/cli/internal/lab/whole"
	"github.com/tidelock-raft/tidelock/persist/backup"
)

// secrets draws from state.random.
func secrets() []whole.Part {
	var m *whole.Machine
	return []whole.Part{{
		Name: "secrets", Kind: whole.Work, Odds: 15, Entrances: rules.Entrances(),
		Needs:   []whole.Trait{whole.Kept},
		Prepare: func(w *whole.World) { m = w.Place("secrets", rules.RaffleScript()) },
		Start: func(w *whole.World) whole.Load {
			clients := rules.StartRaffle(w.Create(m), w.Truth, m.Name, secretsJudge(w))
			w.Cleanup(clients.Stop)
			return whole.Load{Tell: clients.Tell, Finish: func() []rules.Verdict {
				clients.Finish()
				return nil
			}}
		},
		Strikes: []whole.Strike{{
			Name: "elect a leader with a new key", Weight: 10, AtRest: true,
			Begin: func(w *whole.World) bool { return replaceKey(w, m) },
		}},
	}}
}

func secretsJudge(w *whole.World) *rules.Judge { return w.Judge("secrets", rules.SecretsSays) }

// replaceKey kills the leader of a machine, and checks that the next one replaces the key.
func replaceKey(w *whole.World, m *whole.Machine) bool {
	if w.Truth.LacksRoom() {
		return false
	}
	before, hasSuccessor := storedKey(w, m.Name), toleratesFailure(w, m.Name)
	old := killLeader(w, m.Name)
	if !hasSuccessor {
		faults.Restart(w, old)
	}
	leader := awaitLeader(w, m.Name)
	w.Pass(time.Second)
	secretsJudge(w).Holds("elections", !bytes.Equal(storedKey(w, m.Name), before),
		"node %d leads after node %d, and has kept the key", leader, old)
	return true
}

// storedKey returns the part of a backup that has the key of state.random.
func storedKey(w *whole.World, machine string) []byte {
	var saved bytes.Buffer
	w.Await("a backup of "+machine, func() error {
		ctx, cancel := context.WithTimeout(context.Background(), whole.Patience)
		defer cancel()
		n, err := w.Host(awaitLeader(w, machine)).Machine(ctx, machine)
		if err != nil {
			return err
		}
		saved.Reset()
		return n.Backup(ctx, &saved)
	})
	in, err := backup.NewReader(&saved, "backup")
	w.Check(err)
	body, err := io.ReadAll(in)
	w.Check(err)
	const headAndKey = 38 // the digest of the state follows, which changes with each draw
	_, key, _ := bytes.Cut(body, []byte("@random"))
	if len(key) < headAndKey {
		w.Check(errors.New("the backup has no key of state.random"))
	}
	return key[:headAndKey]
}
