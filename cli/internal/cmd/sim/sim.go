// Package sim is the command that simulates clusters with random faults, with a given script or its
// own machine, and reports violations.
//
// The simulated cluster, its faults and its checkers are in package plugins/server/sim. This
// package contains the command line, the workload for any script, concurrent runs, and the report.
package sim

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"runtime"
	"strconv"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/tidelock-raft/tidelock/cli/internal/input/scriptfile"
	"github.com/tidelock-raft/tidelock/cli/internal/program"
	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/plugins/server/sim"
)

// Options are the options of the command.
type Options struct {
	program.Streams
	Script     string // path; empty: the machine of the simulator
	Seed       uint64 // the first seed
	Seeds      int    // zero: as many as run within Minutes
	Minutes    float64
	Least      int // minimum number of nodes; zero: drawn from the seed
	Most       int
	Faults     []sim.FaultKind // nil: all
	Workers    int
	KeepGoing  bool
	WithShrink bool
	JSON       bool
	Progress   bool
	Clock      func() time.Time
	Language   uint32 // zero: drawn from the seed, for the machine of the simulator

	from    string   // the path of an earlier version; empty: as the test file says
	machine *machine // runs the script; nil: the machine of the simulator
}

// Limits of the flags.
const (
	maxSeeds   = 100_000_000
	maxMinutes = 7 * 24 * 60
	maxNodes   = 7
	maxWorkers = 1024
)

// New returns the command.
func New(s program.Streams) *cli.Command {
	return &cli.Command{
		Name: "sim", Usage: "simulate clusters with random faults",
		ArgsUsage: "[SCRIPT]",
		Description: "Simulates a cluster, its faults and its clients in virtual time. A seed\n" +
			"determines all of them, so that the same seed gives the same run. The simulator\n" +
			"checks the guarantees of Raft, of the log and of the machine, and the invariant of\n" +
			"SCRIPT. Clients run the workload in the test file of SCRIPT; without one, they call\n" +
			"its commands and queries at random. The services in that file answer outgoing requests.\n" +
			"No call of the workload, no timer and no answer may end in a script error, and some\n" +
			"command must succeed. At the end, the remaining timers fire. With --from, each seed also\n" +
			"tests a push from that version, and its rollback. Functions that never ran are listed.\n" +
			"The exit code is 1 if a check fails, and 65 if the script cannot be run.\n\n" +
			"  tidelock sim --minutes 10\n" +
			"  tidelock sim bank.lua --seeds 1000 --faults network,power-cut\n" +
			"  tidelock sim bank.lua --seed 7 --seeds 1",
		Flags: []cli.Flag{
			&cli.Uint64Flag{Name: "seed", Value: 1, Usage: "`NUMBER` of the first seed"},
			&cli.IntFlag{Name: "seeds", Usage: "`NUMBER` of seeds; 100 without --minutes"},
			&cli.Float64Flag{Name: "minutes", Usage: "stop starting seeds after this many `MINUTES`"},
			&cli.StringFlag{Name: "nodes", Usage: "`NUMBER` of nodes, or a range such as 3..7; by default " +
				"1 to 5, depending on the seed"},
			&cli.StringFlag{Name: "faults", Value: "all", Usage: "`LIST` of faults: all, none, or any of " +
				strings.Join(sim.Groups(), ", ") + " and single kinds such as power-cut"},
			&cli.StringFlag{Name: "from", Usage: "also test the upgrade from the version in `FILE`"},
			&cli.IntFlag{Name: "workers", Value: runtime.GOMAXPROCS(0),
				Usage: "`NUMBER` of concurrent seeds"},
			&cli.BoolFlag{Name: "keep-going", DisableDefaultText: true,
				Usage: "continue after a seed that fails"},
			&cli.BoolFlag{Name: "no-shrink", DisableDefaultText: true,
				Usage: "do not search for a smaller run with the same failure"},
			scriptfile.LanguageFlag(), program.OutputFlag(),
		},
		Action: func(c *cli.Context) error {
			o, err := parse(c, s)
			if err != nil {
				return exit.Mark(err, exit.ErrUsage)
			}
			if o.Script != "" {
				if o.machine, err = load(o.Script, o.Language); err != nil {
					return err
				}
				if err := o.machine.loadEarlier(o.from); err != nil {
					return err
				}
			}
			return run(c.Context, o)
		},
	}
}

func parse(c *cli.Context, s program.Streams) (Options, error) {
	o := Options{
		Streams: s, Script: c.Args().First(), Seed: c.Uint64("seed"), Seeds: c.Int("seeds"),
		Minutes: c.Float64("minutes"), Workers: c.Int("workers"), KeepGoing: c.Bool("keep-going"),
		WithShrink: !c.Bool("no-shrink"), Clock: time.Now,
		Progress: isTerminal(s), from: c.String("from"),
	}
	if c.NArg() > 1 {
		return o, fmt.Errorf("sim: wrong number of arguments: got %d, want [SCRIPT]", c.NArg())
	}
	if o.from != "" && o.Script == "" {
		return o, errors.New("sim: --from needs a SCRIPT")
	}
	var err error
	if o.JSON, err = program.WantsJSON(c); err != nil {
		return o, err
	}
	if o.Script != "" || c.IsSet("language") {
		if o.Language, err = scriptfile.Language(c); err != nil {
			return o, err
		}
	}
	if o.Seeds == 0 && !c.IsSet("seeds") && o.Minutes == 0 {
		o.Seeds = 100
	}
	switch {
	case o.Seeds < 0 || o.Seeds > maxSeeds || o.Seeds == 0 && c.IsSet("seeds"):
		return o, fmt.Errorf("--seeds must be from 1 to %d, got %d", maxSeeds, o.Seeds)
	case !(o.Minutes >= 0 && o.Minutes <= maxMinutes):
		return o, fmt.Errorf("--minutes must be from 0 to %d, got %v", maxMinutes, o.Minutes)
	case o.Workers < 1 || o.Workers > maxWorkers:
		return o, fmt.Errorf("--workers must be from 1 to %d, got %d", maxWorkers, o.Workers)
	}
	if o.Least, o.Most, err = parseNodes(c.String("nodes")); err != nil {
		return o, err
	}
	o.Faults, err = parseFaults(c.String("faults"))
	return o, err
}

// isTerminal reports whether messages go to a terminal, where a line can be overwritten.
func isTerminal(s program.Streams) bool {
	file, ok := s.Err.(*os.File)
	if !ok {
		return false
	}
	info, err := file.Stat()
	return err == nil && info.Mode()&os.ModeCharDevice != 0
}

// parseNodes parses a number or a range such as 3..7. It returns zeros for an empty text.
func parseNodes(text string) (least, most int, err error) {
	if text == "" {
		return 0, 0, nil
	}
	lo, hi, isRange := strings.Cut(text, "..")
	if !isRange {
		hi = lo
	}
	least, first := strconv.Atoi(lo)
	most, second := strconv.Atoi(hi)
	if errors.Join(first, second) != nil || least < 1 || most > maxNodes || least > most {
		return 0, 0, fmt.Errorf("--nodes must be from 1 to %d, or a range such as 3..7, got %q", maxNodes,
			text)
	}
	return least, most, nil
}

// parseFaults parses names of faults. It returns nil for all faults.
func parseFaults(text string) ([]sim.FaultKind, error) {
	kinds := []sim.FaultKind{}
	switch text {
	case "all":
		return nil, nil
	case "none":
		return kinds, nil
	}
	for name := range strings.SplitSeq(text, ",") {
		some, err := sim.FaultKinds(strings.TrimSpace(name))
		if err != nil {
			return nil, fmt.Errorf("--faults: %w", err)
		}
		kinds = append(kinds, some...)
	}
	return kinds, nil
}

// world returns the options of the world for a seed, without the workload of a script.
func (o *Options) world(seed uint64) sim.Options {
	base := sim.Options{Language: o.Language}
	if o.machine != nil {
		base.Script = &o.machine.source
	}
	if o.machine != nil && o.machine.services != nil {
		base.Votes = sim.VotesOfDisks // calls need a history
	}
	if o.Least > 0 {
		// A separate stream, so that the range does not change the other random choices.
		base.Nodes = o.Least + rand.New(rand.NewPCG(seed, streamNodes)).IntN(o.Most-o.Least+1)
	}
	drawn := sim.Draw(seed, base)
	if o.machine != nil {
		o.machine.makeRoom(&drawn)
	}
	if o.Faults != nil {
		drawn.Schedule = sim.DrawSchedule(drawn).Of(o.Faults)
	}
	return drawn
}

// streamNodes is the random stream for the number of nodes.
const streamNodes = 0x6e6f646573
