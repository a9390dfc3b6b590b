package deploys

import (
	"bytes"
	"crypto/sha256"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/tidelock-raft/tidelock/cli/internal/connect/connecttest"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
	"github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/scripting/deploy"
)

// newWorld starts a template and two tenants. In a quarter of the seeds they come from 0.9.
func newWorld(t *testing.T, seed uint64, events map[string]int) *world {
	w := &world{
		Fleet: new(connecttest.Fleet), t: t, seed: seed, rand: rand.New(rand.NewPCG(seed, 0)),
		events: events, models: map[string]*model{}, byHash: map[[sha256.Size]byte]*release{},
	}
	first, isOld := release{version: 4, migrations: slices.Clone(oldWork), hasCarts: true}, w.oneIn(4)
	first.unlisted = len(oldWork)
	if isOld {
		first.unlisted = draw(w, 0, 0, 0, 2, 3)
		for i := range max(draw(w, 1, 1, 1, 2, 3), first.unlisted+1) {
			first.migrations[min(i, 2)].id = "retired"
		}
	}
	w.first = w.publish(first)
	w.releases = []*release{w.first}
	origins := w.releases
	if isOld {
		origins = nil
		for _, v := range draw(w, []int{3}, []int{1, 2, 3}) {
			origins = append(origins,
				w.publish(release{version: v, migrations: oldWork[:v], isOld: true, hasCarts: true}))
		}
	}
	w.create(template, origins[len(origins)-1])
	for range 2 {
		w.populate(w.create(fmt.Sprint("t-", w.number()), draw(w, origins...)))
	}
	if seed%largeEvery == 0 {
		w.large = w.tenants()[0]
		w.enlarge(w.large)
	}
	for _, name := range w.tenants() {
		if r := w.runs(name); r.version == 2 && w.oneIn(2) {
			w.pushWithOldRelease(name, origins[2])
		}
	}
	w.backUp()
	return w
}

// year takes the steps of a seed. Most years are short, since each command loads scripts often.
func (w *world) year() {
	steps, length := []func(){w.release}, draw(w, 4, 4, 4, 6, 6, 6, 6, 24)
	if w.large != "" {
		steps = append(steps, w.rollBack, w.release, w.use, w.release, w.finish, w.rollBack)
		length = 12
	}
	for len(steps) < length {
		steps = append(steps, draw(w, w.release, w.release, w.release, w.release, w.release, w.release,
			w.pushAgain, w.rollBack, w.rollBack, w.rollBack, w.rollBack, w.hotfix, w.signUp, w.signUp,
			w.backUp, w.restore, w.restore, w.use, w.use))
	}
	for _, step := range steps {
		step()
		w.check()
	}
	w.finish()
	w.check()
}

// finish lets all conversions end.
func (w *world) finish() {
	w.tell("all conversions end")
	for range largeRows / 10 {
		w.convert()
		if !slices.ContainsFunc(w.tenants(), func(n string) bool { return w.Machine(n).IsWorking() }) {
			return
		}
	}
	w.fail("a conversion does not end")
}

// pick draws one of some machines.
func (w *world) pick(names []string) string {
	if slices.Contains(names, w.large) && !w.oneIn(8) {
		return w.large
	}
	return draw(w, names...)
}

// load returns a machine outside the cluster that runs a release.
func (w *world) load(r *release) *scripting.Machine {
	c := scripting.Config{Readers: 1, Language: scripting.NewestLanguage}
	if r.isOld {
		c.Language = 12
	}
	m, err := scripting.New(scripting.Source{Name: r.file(), Text: []byte(r.text())}, c)
	w.must(err)
	w.t.Cleanup(func() { _ = m.Close() })
	return m
}

// add adds a machine, or replaces the one of that name. Its script is blank if source is empty.
func (w *world) add(name, source string) {
	like := template
	if name == template {
		like = ""
	}
	if source == "" {
		source = `return { name = "shop", version = 1, commands = { f = function() end } }`
	}
	w.Add(w.t, name, like, source, directory.Ready)
}

// create adds an empty machine without a history, as a node does for a sign-up.
func (w *world) create(name string, r *release) string {
	w.tell("%s is created on %v", name, r)
	if r.isOld {
		w.add(name, "")
		w.must(w.Machine(name).Restore(bytes.NewReader(w.snapshot(w.load(r)))))
	} else {
		w.add(name, r.text())
	}
	w.models[name] = &model{orders: map[int]order{}}
	w.models[name].switchTo(r)
	return name
}

// pushWithOldRelease pushes as 0.9 did, and leaves the conversion unfinished.
func (w *world) pushWithOldRelease(name string, r *release) {
	w.tell("0.9 pushes %v to %s", r, name)
	machine, m := w.Machine(name), w.models[name]
	running, _ := machine.Running()
	source := scripting.Source{Name: r.file(), Text: []byte(r.text())}
	push, err := scripting.EncodePushIn(source, running.Hash, 12)
	w.must(err)
	machine.SetLevel(core.LevelLanguage13 - 1)
	entry := core.Entry{Kind: core.EntryCommand, Data: push}
	entry.Index = 1 << 20 // behind the writes so far
	_, err = machine.Apply(nil, []core.Entry{entry})
	w.must(err)
	machine.SetLevel(core.NewestFeatureLevel())
	m.runs, m.history = r, []*release{m.runs}
}

func (w *world) populate(name string) {
	for range draw(w, 0, 2, 8, 8) {
		w.write(name)
	}
}

func (w *world) enlarge(name string) {
	m, o := w.models[name], order{euros: 7}
	w.call(name, "put", 1, largeRows, m.runs.row(0, o))
	for key := range largeRows {
		m.orders[key+1] = o
	}
	for _, key := range migratedKeys {
		w.call(name, "put", key, key, m.runs.row(key, o))
	}
}

// key draws the key of an order, in a large map anywhere.
func (w *world) key(m *model) int {
	if len(m.orders) > maxInEntry {
		return draw(w, 1+w.rand.IntN(largeRows), draw(w, migratedKeys...))
	}
	return 1 + w.rand.IntN(5)
}

// write lets a user change something.
func (w *world) write(name string) {
	m := w.models[name]
	switch key, what := w.key(m), w.rand.IntN(8); {
	case what == 0:
		w.call(name, "delete", key)
		delete(m.orders, key)
	case what == 1 && m.runs.hasCarts:
		w.call(name, "shop")
		m.carts++
	case what == 2 && m.runs.hasFee:
		m.fee = 1 + w.rand.Int64N(9)
		w.call(name, "charge", m.runs.fee(m.fee))
	default:
		o := order{euros: 1 + w.rand.Int64N(99), hasPhone: w.oneIn(3) && !m.runs.has(erases)}
		for _, s := range m.runs.migrations {
			if s.kind == addsNote && w.oneIn(3) {
				o.typed = append(o.typed, s.note)
			}
		}
		w.call(name, "put", key, key, m.runs.row(key, o))
		m.orders[key] = o
	}
}

// raise lets a command read an order and add a euro. That changes no cause of a refusal.
func (w *world) raise(name string) {
	m := w.models[name]
	key := w.key(m)
	if o, ok := m.orders[key]; ok {
		was := m.runs.row(key, o)["amount"].(int64)
		o.euros++
		w.call(name, "add", key, m.runs.row(key, o)["amount"].(int64)-was)
		m.orders[key] = o
	}
}

// convert does one step of each conversion, with writes before it.
func (w *world) convert() {
	for _, name := range w.tenants() {
		if w.Machine(name).IsWorking() {
			w.raise(name)
			w.events["write during a conversion"]++
			w.call(name, "@fire")
		}
	}
}

// use lets users write and conversions go on. A follower may then take over.
func (w *world) use() {
	name, takeOver := w.pick(w.tenants()), func() error { return nil }
	w.tell("users write")
	if w.oneIn(4) {
		takeOver = w.Follow(w.t, name)
	}
	for range 3 {
		for _, name := range w.tenants() {
			w.write(name)
		}
		w.convert()
	}
	w.must(takeOver())
}

// signUp replaces a small tenant by a new one: if there is one, a tenant that has gone astray.
func (w *world) signUp() {
	small := slices.DeleteFunc(w.tenants(), func(name string) bool {
		return len(w.models[name].orders) > maxInEntry
	})
	if len(small) == 0 {
		return
	}
	gone := draw(w, small...)
	for _, name := range small {
		if w.runs(name) != w.runs(template) {
			gone = name
		}
	}
	w.tell("%s is dropped", gone)
	w.Set(gone, directory.Dropped)
	delete(w.models, gone)
	w.populate(w.create(fmt.Sprint("t-", w.number()), w.runs(template)))
}

func (w *world) backUp() {
	name := w.pick(w.tenants())
	w.tell("%s is backed up", name)
	w.backups = append(w.backups, backup{name, w.models[name].clone(), w.snapshot(w.Machine(name))})
}

func (w *world) restore() {
	b := draw(w, w.backups...)
	w.tell("%s is restored on %v", b.name, b.model.runs)
	w.add(b.name, "")
	w.must(w.Machine(b.name).Restore(bytes.NewReader(b.snapshot)))
	w.models[b.name] = b.model.clone()
	w.events["restore"]++
	if !w.runs(template).isOld && w.oneIn(2) {
		w.push(w.runs(template), b.name, -1)
	}
}

// newMigration draws a migration for the end of the list of r. Some are mistakes.
func (w *world) newMigration(r *release) migration {
	n := w.number()
	s := migration{work: work{name: fmt.Sprint("m", n), note: n}}
	s.kind = draw(w, converts, converts, converts, migrates, migrates, both, both, addsNote, addsNote,
		erases, scalesFee, scalesFee, setsAlarm, draw(w, dropsCarts, dropsCarts, seeds))
	s.reverse = draw(w, right, right, right, right, right, right, right, right, oneWay, idle)
	if w.large != "" && !w.oneIn(6) { // so that conversions begin, and can be rolled back
		s.kind, s.reverse = draw(w, converts, migrates, both, addsNote), right
	}
	switch s.kind {
	case converts, migrates, both, scalesFee:
		s.factor, s.addend = 2, 1+w.rand.Int64N(9)
		s.discards = s.reverse == oneWay && !w.oneIn(3)
		r.hasFee = r.hasFee || s.kind == scalesFee
	case erases:
		s.reverse, s.discards = draw(w, right, oneWay), w.oneIn(2)
	case dropsCarts:
		s.reverse, s.discards, r.hasCarts = right, true, false
	case seeds:
		s.reverse = right
	}
	return s
}

// draft returns a copy of a release, with the next version.
func (w *world) draft(base *release) release {
	if base.isOld {
		base = w.first
	}
	r := *base
	r.migrations = slices.Clone(r.migrations)
	r.version = max(r.version+1, w.releases[len(w.releases)-1].version+draw(w, 0, 1, 1, 1, 1, 2))
	return r
}

// release lets an author write the next version, mistakes included, and pushes it.
func (w *world) release() {
	base := w.runs(w.pick(append(w.tenants(), template, template, template)))
	r := w.draft(base)
	at := len(oldWork) + w.rand.IntN(max(len(r.migrations)-len(oldWork), 1))
	isOwn := at < len(r.migrations) && r.migrations[at].id == "" && r.migrations[at].factor != 0
	switch what := w.rand.IntN(20); {
	case what == 0 && isOwn:
		r.migrations[at].factor = 5 - r.migrations[at].factor
	case what == 1 && isOwn:
		r.migrations[at].addend++
	case what == 2 && isOwn:
		r.migrations = slices.Delete(r.migrations, at, at+1)
	case what == 3 && isOwn:
		r.migrations = slices.Insert(r.migrations, at, w.newMigration(&r))
	case what <= 5 && at < len(r.migrations):
		w.retire(&r, at)
	case what == 6:
		r.hasCarts = false
	case what == 7:
		r.hasFee = true
	case what == 8: // only the commands change
	default:
		for range draw(w, 1, 1, 2, 3) {
			r.migrations = append(r.migrations, w.newMigration(&r))
		}
	}
	next := w.publish(r)
	w.releases = append(w.releases, next)
	w.push(next, draw(w, allTenants, w.pick(w.machines(allTenants))), -1)
}

// retire replaces a migration by the id that the machine reports.
func (w *world) retire(r *release, at int) {
	var running deploy.Running
	w.must(scripting.DecodeAnswer(w.query(w.load(r), "@script"), &running))
	r.migrations[at].id = running.Migrations[at-r.unlisted].ID
}

// hotfix gives one tenant a migration of its own. Or it renames one, and states that by --assume.
func (w *world) hotfix() {
	name := w.pick(w.tenants())
	r, assumed := w.draft(w.runs(name)), -1
	if last := &r.migrations[len(r.migrations)-1]; last.factor != 0 && last.since == 0 &&
		last.id == "" {
		last.name += "x"
		assumed = len(r.list())
	}
	r.migrations = append(r.migrations, w.newMigration(&r))
	w.push(w.publish(r), name, assumed)
}

func (w *world) pushAgain() {
	r := draw(w, w.releases[max(len(w.releases)-3, 0):]...)
	w.push(r, draw(w, allTenants, w.pick(w.machines(allTenants))), -1)
}

// push pushes a release. assumed is that of model.push.
func (w *world) push(r *release, target string, assumed int) {
	outcomes, isRefused := map[string]outcome{}, false
	for _, name := range w.machines(target) {
		if m := w.models[name]; m.runs != r || target != allTenants {
			if len(m.orders) == 0 && r.version <= m.runs.version {
				return // a machine that has never stored a row takes any script
			}
			_, causes := m.push(r, assumed)
			outcomes[name], isRefused = outcome{to: r, causes: causes}, isRefused || causes != nil
		}
	}
	// The rules see only the rows that exist, so they cannot find these on an empty machine.
	if !isRefused && slices.ContainsFunc(r.migrations, func(s migration) bool {
		return s.reverse == idle && (s.kind == addsNote || s.kind == setsAlarm)
	}) {
		return
	}
	words := []string{"push", r.file(), "--on-machine", target}
	if assumed >= 0 {
		words = append(words, "--assume", r.list()[assumed-1].name)
	}
	w.command(outcomes, func(m *model, to *release) (*model, []cause) {
		w.note(len(to.migrations) > len(m.runs.migrations), "push that migrates")
		w.note(to.version > m.runs.version+1, "push that skips a version")
		w.note(m.runs.isOld, "push from language 12")
		w.note(assumed >= 0, "push with --assume")
		return m.push(to, assumed)
	}, words...)
}

func (w *world) note(hasHappened bool, event string) {
	if hasHappened {
		w.events[event]++
	}
}

// earlier returns the releases that a machine can go back to, the newest first. After its own come
// those that the template had before the oldest of them.
func (w *world) earlier(name string) []*release {
	m, t := w.models[name], w.models[template]
	own, lent := append([]*release{m.runs}, m.history...), append([]*release{t.runs}, t.history...)
	if at := slices.Index(lent, own[len(own)-1]); at >= 0 {
		own = append(own, lent[at+1:]...)
	}
	return own[1:]
}

// rollBack takes one machine or all back to a version that each of them can find.
func (w *world) rollBack() {
	w.use()
	able := slices.DeleteFunc(w.machines(allTenants), func(n string) bool {
		return len(w.earlier(n)) == 0
	})
	if len(able) == 0 {
		return
	}
	name := w.pick(able)
	earlier := w.earlier(name)
	to, target := draw(w, earlier[0], earlier[0], draw(w, earlier...)), draw(w, name, allTenants)
	words := []string{"rollback", "--on-machine", target}
	if target == allTenants || to != earlier[0] || w.oneIn(2) {
		words = append(words, "--to", fmt.Sprint(to.version))
	}
	discard := w.discards(w.runs(name))
	for _, what := range discard {
		words = append(words, "--discard", what)
	}
	outcomes := map[string]outcome{}
	for _, name := range w.machines(target) {
		earlier, m := w.earlier(name), w.models[name]
		at := slices.IndexFunc(earlier, func(r *release) bool { return r.version <= to.version })
		if m.runs.version <= to.version {
			continue
		} else if at < 0 {
			return
		}
		_, causes := m.rollBack(earlier[at], discard)
		o := outcome{to: earlier[at], causes: causes}
		if w.Machine(name).IsWorking() && slices.Contains(causes, tooLarge) {
			o.causes = slices.DeleteFunc(causes, func(c cause) bool { return c == tooLarge })
			o.mayBeTooLarge = true
		}
		outcomes[name] = o
	}
	w.command(outcomes, func(m *model, to *release) (*model, []cause) {
		_, causes := m.rollBack(to, nil)
		w.note(slices.Contains(causes, rollbackLoss), "rollback that discards")
		w.note(slices.Contains(causes, tooLarge), "rollback during a conversion")
		w.note(len(to.migrations) < len(m.runs.migrations), "rollback that migrates")
		w.note(!slices.Contains(m.history, to), "rollback to a borrowed script")
		w.note(to.isOld, "rollback to language 12")
		return m.rollBack(to, discard)
	}, words...)
}

// discards draws what a rollback from r may lose.
func (w *world) discards(r *release) []string {
	names := map[string]bool{}
	for _, s := range r.list() {
		if s.kind == addsNote && w.oneIn(2) {
			names["orders."+s.field()] = true
		} else if s.kind == setsAlarm && !w.oneIn(4) {
			names["alarms"], names[draw(w, "alarms", "@timers")] = true, true
		}
	}
	return slices.Sorted(maps.Keys(names))
}
