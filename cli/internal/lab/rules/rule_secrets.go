package rules

import (
	"context"
	_ "embed" // for raffle.lua
	"fmt"
	"math/rand/v2"
	"strings"
	"time"
)

// SecretsSays is the rule of a Raffle.
const SecretsSays = "state.random draws no token twice, each replica has the token that a client " +
	"got, and a new leader replaces the key within a second."

// drawPause is the mean time between two draws.
const drawPause = 300 * time.Millisecond

//go:embed raffle.lua
var raffleScript string

// RaffleScript returns the script of a Raffle.
func RaffleScript() string { return raffleScript }

// Raffle is a workload that draws tokens from state.random.
type Raffle struct {
	*Workload
	judge *Judge
	draws map[string]string // the number of the draw, by acknowledged token; owned by the client
}

// StartRaffle starts a client of a machine with RaffleScript, which uses the entrance of c.
func StartRaffle(c Config, t Truth, machine string, j *Judge) *Raffle {
	w := &Raffle{newWorkload(c, t), j, map[string]string{}}
	w.setMachine(machine)
	w.startAll(w.draw)
	return w
}

func (w *Raffle) draw(ctx context.Context, r *rand.Rand) {
	c := w.newCaller(r)
	defer c.close()
	for n := 1; pause(ctx, r, drawPause); n++ {
		request := Request{Function: "draw", Args: []string{fmt.Sprint(n)}}
		if call := c.send(w.config.Entrance, c.anywhere(), request); call.Outcome == Done {
			earlier := w.draws[call.Text]
			w.judge.Holds("draws", earlier == "", "%v, as draw %s", call, earlier)
			w.draws[call.Text] = fmt.Sprint(n)
		}
	}
}

// Finish ends the client, and compares its tokens with those at each node. There must be no fault.
func (w *Raffle) Finish() {
	w.Stop()
	w.judge.Holds("seeds with draws", len(w.draws) > 0, "no draw has succeeded")
	time.Sleep(time.Second) // for the followers to apply the last draw
	c := w.newCaller(nil)
	defer c.close()
	for _, n := range w.period().Nodes {
		list, err := c.insist(n, func() Request {
			return Request{Function: "tokens", IsQuery: true, IsStale: true}
		})
		w.judge.Succeeds("lists", err)
		stored := map[string]string{}
		for line := range strings.Lines(list.Text) {
			draw, token, _ := strings.Cut(strings.TrimSpace(line), " ")
			w.judge.Holds("stored tokens", stored[token] == "", "draws %s and %s have the token %s at %v",
				stored[token], draw, token, n)
			stored[token] = draw
		}
		for token, draw := range w.draws {
			w.judge.Holds("tokens", stored[token] == draw, "%v lacks the token %s of draw %s",
				n, token, draw)
		}
	}
}
