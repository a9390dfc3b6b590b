package sim

import "slices"

// maxShrinks limits the runs of Shrink.
const maxShrinks = 400

// Shrink looks for a smaller run that violates the same rule. It removes faults, in larger and then
// in smaller groups, and reduces clients and duration. The result is a failed run, possibly o
// itself.
func Shrink(o *Outcome, run func(Options) *Outcome) *Outcome {
	if !o.Failed() {
		return o
	}
	s := &shrinker{best: o, rule: o.Rule(), run: run}
	s.best.Options.Schedule = slices.Clone(o.Schedule)
	s.faults()
	for s.best.Options.Clients > 1 && s.try(func(p *Options) { p.Clients /= 2 }) {
	}
	for s.best.Options.Span > Second && s.try(func(p *Options) { p.Span = p.Span * 3 / 4 }) {
	}
	s.faults()
	for i := range s.best.Options.Schedule {
		s.try(func(p *Options) {
			f := &p.Schedule[i]
			f.Until = f.At + (f.Until-f.At)/2
		})
	}
	return s.best
}

type shrinker struct {
	best *Outcome
	rule string
	run  func(Options) *Outcome
	runs int
}

// try runs a change of the options, and keeps it if the same rule is violated.
func (s *shrinker) try(change func(p *Options)) bool {
	if s.runs++; s.runs > maxShrinks {
		return false
	}
	p := s.best.Options
	p.Schedule = append(Schedule{}, p.Schedule...)
	change(&p)
	o := s.run(p)
	if o.Rule() != s.rule {
		return false
	}
	s.best = o
	return true
}

// faults removes faults, first half of them at once, in the end single ones.
func (s *shrinker) faults() {
	for size := (len(s.best.Options.Schedule) + 1) / 2; size > 0; size /= 2 {
		for lo := 0; lo < len(s.best.Options.Schedule); {
			hi := min(lo+size, len(s.best.Options.Schedule))
			if !s.try(func(p *Options) { p.Schedule = slices.Delete(p.Schedule, lo, hi) }) {
				lo = hi
			}
		}
	}
}
