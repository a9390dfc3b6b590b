package takeover

import (
	"fmt"
	"slices"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting/internal/effects"
	"github.com/tidelock-raft/tidelock/scripting/internal/requests"
	"github.com/tidelock-raft/tidelock/scripting/internal/rowdiff"
	"github.com/tidelock-raft/tidelock/scripting/internal/script"
	"github.com/tidelock-raft/tidelock/scripting/internal/state"
	"github.com/tidelock-raft/tidelock/scripting/value/reserved"
)

// pass is one migration of a script, in one direction.
type pass struct {
	*Change
	script.RowStep
	s *script.Script
	m *script.Migration
}

func (c *Change) forwards(i int) *pass {
	m := &c.Next.Migrations[i]
	return &pass{c, script.RowStep{Migration: i, Discards: m.Discards}, c.Next, m}
}

func (c *Change) backwards(i int) *pass {
	step := script.RowStep{Migration: i, IsBack: true, Discards: c.mayLose()}
	return &pass{c, step, c.Old, &c.Old.Migrations[i]}
}

// mayLose returns what the reverse of a migration may lose. A push reverses migrations only on a
// throwaway machine.
func (c *Change) mayLose() script.Discards {
	if !c.IsRollback {
		return script.Discards{script.Everything}
	}
	return c.Discard
}

// applyAll applies the new migrations. had names the collections before the entry.
func (c *Change) applyAll(had []string) *core.Failure {
	defer func() { c.Next.Unapplied = 0 }()
	for i := c.has; i < len(c.Next.Migrations); i++ {
		p := c.forwards(i)
		c.Next.Unapplied = len(c.Next.Migrations) - i - 1
		for _, number := range p.m.Converts {
			if f := p.convert(number); f != nil {
				return f
			}
		}
		if f := p.migrate(had); f != nil {
			return f
		}
	}
	return nil
}

// reverseAll reverses the migrations that the next script lacks, last first.
func (c *Change) reverseAll() *core.Failure {
	if len(c.reversed()) == 0 {
		return nil
	}
	defer func() { c.Old.Unapplied = 0 }()
	c.markConvertedRows()
	for i := len(c.Old.Migrations) - 1; i >= c.keeps; i-- {
		p := c.backwards(i)
		c.Old.Unapplied = len(c.Old.Migrations) - i - 1
		if f := p.migrate(c.space.Names()); f != nil {
			return f
		}
		for _, number := range p.m.Converts {
			if f := p.revert(number); f != nil {
				return f
			}
		}
	}
	return nil
}

// kinds returns the function that the pass runs, and the one that must undo it.
func (p *pass) kinds() (there, back script.Kind) {
	if p.IsBack {
		return script.Rollback, script.Migrate
	}
	return script.Migrate, script.Rollback
}

// judge runs work of the pass within the bound of the entry.
func (p *pass) judge(work func() *core.Failure) *core.Failure {
	kind, _ := p.kinds()
	bound, restore := p.bound(p.s)
	defer restore()
	return bound.Judge(p.s, p.space, p.fx, kind, func() core.Result {
		return core.Result{Failure: work()}
	}).Failure
}

// migrate runs migrate or rollback, and then the other function, which must restore the data and is
// undone. had names the collections before the entry.
func (p *pass) migrate(had []string) *core.Failure {
	if !p.m.Migrates {
		return nil
	}
	s, space, fx := p.s, p.space, p.fx
	there, back := p.kinds()
	mark, position := space.Mark(), fx.Position()
	if f := p.judge(func() *core.Failure { return p.call(there, space, fx) }); f != nil {
		return f
	}
	p.used.Steps, p.used.Bytes = max(p.used.Steps, s.Used().Steps), max(p.used.Bytes, s.Used().Bytes)
	p.hasWritten = p.hasWritten || space.Mark() != mark
	p.count(mark)
	if !p.m.IsOneWay {
		printer := s.Printer
		defer func() { s.Printer = printer }()
		defer fx.Rewind(fx.Position())
		defer space.Rollback(space.Mark())
		s.Printer = nil
		if f := p.judge(func() *core.Failure { return p.call(back, space, fx) }); f != nil {
			return f
		}
	}
	return p.checkRestored(mark, position, had)
}

// call calls migrate or rollback.
func (p *pass) call(kind script.Kind, space *state.Space, fx *effects.Store) *core.Failure {
	s := p.s
	s.Entry, s.Space, s.View, s.Effects = p.e, space, space.Live(), fx
	s.Seed(requests.SeedOf(p.e, uint64(p.Migration)), true)
	f := s.Migrator.CallMigration(p.Migration, kind).Failure
	s.Release()
	s.Entry, s.Space, s.Effects = nil, nil, nil
	if f == nil {
		return nil
	}
	return script.Failed(f.Code, fmt.Sprintf("%s of '%s': %s", functionName(kind), p.m.Name,
		f.Message)).Failure
}

func functionName(kind script.Kind) string {
	if kind == script.Rollback {
		return "rollback"
	}
	return "migrate"
}

// count adds the writes of migrate or rollback since a mark to those of a plan.
func (p *pass) count(mark int) {
	if p.writes == nil {
		return
	}
	kind, _ := p.kinds()
	for number, rows := range changesOf(p.s, p.space, mark) {
		counter := rowdiff.New(functionName(kind), p.s.Collections[number].Name)
		for _, r := range rows {
			counter.Row(r.was.val, r.now.val)
		}
		if w := counter.Writes(); w.Added+w.Changed+w.Deleted > 0 {
			p.addWrites(w)
		}
	}
}

// addWrites adds to the writes of a plan. Each of several migrations has its own counts.
func (p *pass) addWrites(w reserved.CollectionWrites) {
	if len(p.applied())+len(p.reversed()) > 1 {
		w.Migration = p.m.Name
	}
	p.writes.Add(w)
}

// tryOnEmptyMachine refuses a new migration that makes data of its own. A new machine runs no
// migration, so it would lack that. A migration that fails here has made none.
func (c *Change) tryOnEmptyMachine() *core.Failure {
	s, printer := c.Next, c.Next.Printer
	defer func() { s.Printer = printer }()
	s.Printer = nil
	for i := c.has; i < len(s.Migrations); i++ {
		p := c.forwards(i)
		if !p.m.Migrates || p.m.Since != 0 {
			continue
		}
		if what := p.addedToEmptyMachine(); what != "" {
			return refuse(fmt.Sprintf("migration '%s' adds %s to an empty machine, and new machines would "+
				"lack them", p.m.Name, what), "write them in a command")
		}
	}
	return nil
}

func (p *pass) addedToEmptyMachine() string {
	space, fx := p.s.NewSpace(), effects.New()
	defer space.Memory().Discard()
	defer fx.Space().Memory().Discard()
	fx.UseLargeLimits(true)
	fx.Begin(p.e.Index)
	script.Reseed(space, ZeroSeed())
	for number, c := range p.s.Collections {
		if c.Single && p.Old.Number(c.Name) < 0 { // as in the real run
			space.Set(number, p.s.Single, nil)
		}
	}
	_, restore := p.bound(p.s)
	defer restore()
	if p.call(script.Migrate, space, fx) != nil {
		return ""
	}
	for number, c := range p.s.Collections {
		if !c.Single && c.Of == 0 && space.Live().Len(number) > 0 {
			return "rows"
		}
	}
	if len(slices.Collect(effects.Timers(fx.Live(), nil))) > 0 {
		return "timers"
	}
	return ""
}
