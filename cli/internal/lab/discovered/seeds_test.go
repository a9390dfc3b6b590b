package discovered

import (
	"flag"
	"fmt"
	"log/slog"
	"maps"
	"os"
	"slices"
	"strings"
	"testing"
	"time"
)

var (
	first    = flag.Uint64("discovered.first", 1, "the first seed")
	seeds    = flag.Uint64("discovered.seeds", 5, "the number of seeds")
	only     = flag.String("discovered.only", "", "the beginnings and episodes to draw from")
	excluded = flag.String("discovered.without", "", "those that no seed has")
	verbose  = flag.Bool("discovered.log", false, "print the story, and the logs of the nodes")
	stride   = flag.Int("discovered.stride", 17, "kill the founder at every so many steps")
)

func optionsOf(t *testing.T, seed uint64, counts map[string]int) options {
	o := options{
		seed: seed, only: namesIn(t, *only), without: namesIn(t, *excluded), log: slog.DiscardHandler,
		counts: counts,
	}
	if *verbose {
		o.log = slog.NewTextHandler(os.Stdout, nil)
	}
	return o
}

// namesIn returns the episodes of a list with commas.
func namesIn(t *testing.T, list string) []string {
	var known []string
	for _, e := range slices.Concat(beginnings, episodes) {
		known = append(known, e.name)
	}
	names := strings.FieldsFunc(list, func(r rune) bool { return r == ',' })
	for _, name := range names {
		if !slices.Contains(known, name) {
			t.Fatalf("there is no episode %q; choose of %v", name, known)
		}
	}
	return names
}

func TestSeeds(t *testing.T) {
	counts, failed, began := map[string]int{}, 0, time.Now()
	for seed := *first; seed < *first+*seeds; seed++ {
		o := optionsOf(t, seed, counts)
		if !t.Run(fmt.Sprint(seed), func(t *testing.T) { runSeed(t, o) }) {
			failed++
			t.Logf("to see it again: make whole-discovery SEED=%d SEEDS=1 ONLY=%s WITHOUT=%s LOG=1", seed,
				*only, *excluded)
		}
	}
	fmt.Printf("%d seeds from %d on, %d failed, in %.1f s\n", *seeds, *first, failed,
		time.Since(began).Seconds())
	for _, name := range slices.Sorted(maps.Keys(counts)) {
		fmt.Printf("%9d %s\n", counts[name], name)
	}
}

func TestClusterFormsWhereverItsFounderIsKilled(t *testing.T) {
	for step, isKilled := 1, true; isKilled; step += *stride {
		if step > founderSteps+*stride {
			t.Fatalf("a founder takes more than %d steps, so seeds miss the last ones", founderSteps)
		}
		t.Run(fmt.Sprint(step), func(t *testing.T) {
			isKilled = false
			withSite(t, optionsOf(t, *first, map[string]int{}), func(s *site) {
				isKilled = s.initKilled(s.founder(), step)
				s.rest()
			})
		})
	}
}
