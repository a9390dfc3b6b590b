package whole

import (
	"cmp"
	"fmt"
	"hash/fnv"
	"math/rand/v2"
	"slices"
	"strings"

	"github.com/tidelock-raft/tidelock/cli/internal/lab/rules"
)

// maxLoads bounds the loads that a seed draws, and so its cost.
const maxLoads = 3

// Selection restricts what a seed draws. The name of a load may end in a colon and an entrance.
type Selection struct {
	With    []string // parts that the seed has
	Without []string // parts that it has not
	Only    []string // if not nil, it draws no others than these, each by its odds
}

// Plan is the parts of a seed. A load in it has only the entrance that was drawn.
type Plan struct {
	Seed  uint64
	Parts []Part // by kind, then in the order of the catalog
}

// stream returns random numbers that depend only on a seed and on names. So a seed without one of
// its parts draws the same for the others.
func stream(seed uint64, names ...any) *rand.Rand {
	h := fnv.New64a()
	fmt.Fprintln(h, names...)
	return rand.New(rand.NewPCG(seed, h.Sum64()))
}

// Draw returns the plan of a seed. It has a load, unless the selection allows none.
func Draw(seed uint64, catalog []Part, s Selection) (Plan, error) {
	d := drawing{Plan{Seed: seed}, catalog, s}
	for _, name := range slices.Concat(s.With, s.Without, s.Only) {
		if _, err := d.find(name); err != nil {
			return Plan{}, err
		}
	}
	for _, name := range s.With {
		if err := d.add(name); err != nil {
			return Plan{}, err
		}
	}
	names := slices.Clone(s.Only)
	for _, p := range catalog {
		if s.Only == nil && p.Odds > 0 {
			names = append(names, p.Name)
		}
	}
	slices.SortFunc(names, func(a, b string) int {
		return cmp.Compare(stream(seed, "order", a).Uint64(), stream(seed, "order", b).Uint64())
	})
	given := map[string]string{} // the parts without one come first
	for _, p := range catalog {
		given[p.Name] = p.Given
	}
	slices.SortStableFunc(names, func(a, b string) int { return cmp.Compare(given[a], given[b]) })
	for _, name := range names {
		p, _ := d.find(name)
		if p.Given != "" && !d.Has(p.Given) {
			continue
		}
		isFirstLoad := p.Kind == Work && d.Loads() == 0
		if isFirstLoad || stream(seed, "odds", p.Name).IntN(100) < cmp.Or(p.Odds, 50) {
			before := d.Parts
			if d.add(name) == nil && d.Loads() > max(maxLoads, Plan{Parts: before}.Loads()) {
				d.Parts = before
			}
		}
	}
	position := func(p Part) int { return slices.IndexFunc(catalog, named(p.Name)) }
	slices.SortFunc(d.Parts, func(a, b Part) int {
		return cmp.Or(cmp.Compare(a.Kind, b.Kind), cmp.Compare(position(a), position(b)))
	})
	return d.Plan, nil
}

func named(name string) func(Part) bool { return func(p Part) bool { return p.Name == name } }

// drawing is a plan that is being drawn.
type drawing struct {
	Plan
	catalog   []Part
	selection Selection
}

// find returns a part of the catalog, with only the entrance that the name may have.
func (d *drawing) find(name string) (Part, error) {
	name, entrance, hasEntrance := strings.Cut(name, ":")
	at := slices.IndexFunc(d.catalog, named(name))
	if at < 0 {
		return Part{}, fmt.Errorf("there is no part %q", name)
	}
	p := d.catalog[at]
	if p.Given != "" {
		p.Requires = append(slices.Clip(p.Requires), p.Given)
	}
	if p.Kind == Work && !slices.Contains(p.Breaks, DefaultLimits) {
		p.Needs = append(slices.Clip(p.Needs), DefaultLimits)
	}
	if e := rules.Entrance(entrance); hasEntrance && !slices.Contains(p.Entrances, e) {
		return Part{}, fmt.Errorf("%s has no entrance %q; it has %v", name, e, p.Entrances)
	} else if hasEntrance {
		p.Entrances = []rules.Entrance{e}
	}
	return p, nil
}

// add adds a part and those that it requires, or else none of them.
func (d *drawing) add(name string) error {
	p, err := d.find(name)
	if err != nil || d.Has(p.Name) {
		return err
	}
	if slices.Contains(d.selection.Without, p.Name) {
		return fmt.Errorf("%s is both needed and excluded", p.Name)
	}
	variants := []Part{p}
	if p.Entrances != nil {
		variants = nil
		for _, i := range stream(d.Seed, "entrance", p.Name).Perm(len(p.Entrances)) {
			variants = append(variants, p.through(p.Entrances[i]))
		}
	}
	for _, v := range variants {
		if err = d.addVariant(v); err == nil {
			break
		}
	}
	return err
}

func (d *drawing) addVariant(p Part) error {
	for _, other := range d.Parts {
		if reason := conflict(p, other); reason != "" {
			return fmt.Errorf("%s conflicts with %s: %s", p.Name, other.Name, reason)
		}
	}
	before := d.Parts
	d.Parts = append(slices.Clip(before), p)
	for _, name := range p.Requires {
		if err := d.add(name); err != nil {
			d.Parts = before
			return err
		}
	}
	return nil
}

// conflict returns the trait or the claim for which two parts conflict, or nothing.
func conflict(a, b Part) string {
	if reason := cmp.Or(a.Excludes[b.Name], b.Excludes[a.Name]); reason != "" {
		return reason
	}
	if a.Meets != nil && !slices.Contains(a.Meets, b.Name) ||
		b.Meets != nil && !slices.Contains(b.Meets, a.Name) {
		return "one meets only the parts that it names"
	}
	for _, trait := range slices.Concat(a.Needs, b.Needs) {
		if slices.Contains(a.Needs, trait) && slices.Contains(b.Breaks, trait) ||
			slices.Contains(b.Needs, trait) && slices.Contains(a.Breaks, trait) {
			return "only one needs that " + string(trait)
		}
	}
	for _, claim := range a.Claims {
		if slices.Contains(b.Claims, claim) {
			return "both claim " + claim
		}
	}
	return ""
}

// Loads returns the number of parts of the kind Work.
func (p Plan) Loads() (n int) {
	for _, part := range p.Parts {
		if part.Kind == Work {
			n++
		}
	}
	return n
}

// Has reports whether the plan has a part. The name may end in a colon and an entrance.
func (p Plan) Has(name string) bool {
	return slices.ContainsFunc(p.Parts, named(name)) || slices.Contains(p.Names(), name)
}

// Names returns the names of the parts, each load with its entrance.
func (p Plan) Names() (names []string) {
	for _, part := range p.Parts {
		if part.Entrances != nil {
			part.Name += ":" + string(part.Entrances[0])
		}
		names = append(names, part.Name)
	}
	return names
}
