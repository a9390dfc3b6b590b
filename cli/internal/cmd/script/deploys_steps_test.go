package script

import (
	"bytes"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/tidelock-raft/tidelock/cli/internal/connect/connecttest"
	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/core/directory"
)

// step does one thing that an operator or the cluster does.
func (w *world) step() {
	draw(w, []func(){
		w.release, w.release, w.release, w.release, w.release, w.release, w.repeatPush, w.pushHarm,
		w.rollBack, w.rollBack, w.rollBack, w.signUp, w.signUp, w.restore, w.restore, w.withdraw,
		w.withdraw, w.regret,
	})()
}

// head returns the newest release that runs. The next one builds on it.
func (w *world) head() (head *release) {
	for _, name := range w.machines("*") {
		if r := w.runs(name); head == nil || r.version > head.version {
			head = r
		}
	}
	return head
}

// target draws where a release goes. A push by name knows only the machine and its template, so
// the operator uses it only if one of these shows all that has come before.
func (w *world) target(r *release) string {
	name := draw(w, w.machines("*"))
	isCurrent := func(name string) bool { return w.runs(name) == r.parent }
	if w.oneIn(2) && w.runs(name) != r &&
		(isCurrent(name) || isCurrent(w.template) || w.runs(w.template) == r) {
		return name
	}
	return allTenants
}

func wayTo(target string) string {
	if target == allTenants {
		return "by pattern"
	}
	return "by name"
}

func (w *world) release() {
	head := w.head()
	r := head.next(head.version+draw(w, []int{1, 1, 1, 5}), draw(w, goodKinds), w.oneIn(4), w.oneIn(2))
	w.tell("release %v", r)
	w.deploy(r, w.target(r), draw(w, []int{0, 0, 0, 0, 2, 3}))
}

func (w *world) repeatPush() { w.deploy(w.head(), w.target(w.head()), 0) }

func (w *world) pushHarm() {
	head := w.head()
	r := head.next(head.version+1, draw(w, harmfulKinds), false, true)
	target := w.target(r)
	if !slices.ContainsFunc(w.machines(target), func(m string) bool { return len(w.amounts[m]) > 0 }) {
		return
	}
	w.tell("release %v", r)
	if w.run(0, "script", "push", w.file(r), "--on-machine", target).Code == exit.OK {
		w.fail("%v is installed", r)
	}
	if w.head() != head {
		w.fail("%v is refused, and has reached a machine", r)
	}
	w.events["harmful push refused"]++
}

var (
	skipWarning = regexp.MustCompile(`(?m)^warning: .*(skip|has not run)`)

	// ofSpoiled matches a warning that is true, although no machine skips a right version.
	ofSpoiled = regexp.MustCompile(`.*(which t-spoiled has run|\(on t-spoiled\)).*`)

	// cannotTell matches the only warnings that the operator heeds.
	cannotTell = regexp.MustCompile(`(?m)^warning: .*(may skip|must also handle)`)
)

// deploy pushes a right release, and follows the advice. cutAt is that of run.
func (w *world) deploy(r *release, target string, cutAt int) {
	words := []string{"script", "push", w.file(r), "--on-machine", target}
	if w.oneIn(3) {
		words = append(words, "--wait")
	}
	for range 2 * maxTenants {
		if len(w.machines(target)) == 0 { // a stray was deleted
			return
		}
		maySkip, jumps := w.gaps(r, target)
		isWorking := func(name string) bool { return w.Machine(name).IsWorking() }
		if maySkip || r.convert != "" && slices.ContainsFunc(w.machines(target), isWorking) ||
			w.oneIn(10) {
			plan := w.run(0, append(words[:5:5], "--plan")...)
			if strings.Contains(plan.Err, "has not finished") && !r.carries {
				w.finishConversions()
			}
			if maySkip && cannotTell.MatchString(plan.Err) {
				w.events["skip warned of"]++
				w.catchUp(r, target)
				continue
			}
		}
		got := w.run(cutAt, words...)
		advice := advised(got)
		switch warnings := ofSpoiled.ReplaceAllString(got.Err, ""); {
		case !maySkip && (len(advice) > 0 || skipWarning.MatchString(warnings)):
			w.fail("false alarm: no machine skips anything on its way to %v", r)
		case got.Code == exit.OK:
			w.deployed(r, target, jumps)
			return
		case len(advice) > 0:
			w.events["skip refused "+wayTo(target)]++
			w.follow(r, got, advice)
		case strings.Contains(got.Out+got.Err, "lists no conversion"):
			w.events["push refused during a conversion"]++
			w.finishConversions()
		case cutAt > 0 && got.Code != exit.Refused:
			w.events["interrupted push"]++
			return
		case !strings.Contains(got.Out, "do not fit") && !strings.Contains(got.Out, "cannot go back") ||
			!w.takeStraysBack(r):
			w.fail("%v is refused, without advice", r)
		}
	}
	w.fail("the advice does not lead to %v", r)
}

// deployed checks a push that has succeeded, and takes it to a template that it has left out.
func (w *world) deployed(r *release, target string, jumps bool) {
	for _, name := range w.machines(target) {
		if w.runs(name) != r {
			w.fail("the push has succeeded, but %s runs %v", name, w.runs(name))
		}
	}
	w.events["push "+wayTo(target)]++
	if jumps {
		w.events["skip covered"]++
	}
	if w.oneIn(2) {
		w.convert()
	}
	if w.oneIn(3) {
		w.backUp()
	}
	if target == allTenants && w.runs(w.template) != r && !w.oneIn(4) {
		w.catchUp(r, w.template)
		w.pushNext(r, w.template)
	}
}

const stayedMigrated = "the data has stayed migrated"

// regret ships a migrate that is not repeatable, rolls it back without the function rollback, and
// pushes it again. It then restores the tenants, after which the same push must succeed.
func (w *world) regret() {
	good := w.head()
	w.deploy(good, allTenants, 0)
	earlier := map[string]backup{}
	for _, name := range w.tenants() {
		earlier[name] = w.backupOf(name)
	}
	r := good.next(good.version+1, "scale", false, w.oneIn(2))
	w.tell("release %v", r)
	w.deploy(r, allTenants, 0)
	if w.runs(w.template) == r && w.oneIn(2) {
		w.signUp()
	}
	target := draw(w, []string{allTenants, draw(w, w.tenants())})
	w.migrated = w.machines(target)
	w.run(0, "script", "rollback", "--skip-function", "--to", fmt.Sprint(good.version), "--on-machine",
		target)
	if target == allTenants && w.oneIn(2) {
		r = r.next(r.version+1, "plain", true, true)
		w.tell("release %v", r)
	}
	w.pushOnMigrated(r, good, target, earlier)
	for _, name := range w.migrated {
		if b, ok := earlier[name]; ok {
			w.load(b)
		} else if name != w.template {
			w.drop(name)
		}
	}
	w.migrated = nil
	w.deploy(r, allTenants, 0)
}

// pushOnMigrated pushes a release whose migrate must not run on the tenants that have gone back to
// good with their rows. Those without an earlier backup have signed up since.
func (w *world) pushOnMigrated(r, good *release, target string, earlier map[string]backup) {
	at := slices.IndexFunc(w.migrated, func(name string) bool {
		return w.runs(name) == good && len(w.amounts[name]) > 0
	})
	if at < 0 {
		return
	}
	got := w.run(0, "script", "push", w.file(r), "--on-machine", target)
	if got.Code != exit.Refused || !strings.Contains(got.Out, stayedMigrated) {
		w.fail("%v is not refused, although %s has its migration", r, w.migrated[at])
	}
	w.events["repeated migrate refused"]++
	if _, ok := earlier[w.migrated[at]]; !ok {
		w.events["migrate of a new tenant refused"]++
	}
}

// gaps reports whether a push of r may have a reason to speak of a skipped version, and whether a
// machine would jump over a conversion or a migration.
func (w *world) gaps(r *release, target string) (maySkip, jumps bool) {
	for _, name := range w.machines(target) {
		from := w.runs(name)
		missed, isAncestor := r.since(from)
		if from == r {
			continue
		}
		rewrites := slices.ContainsFunc(missed[:len(missed)-1], (*release).rewrites)
		isOnRecord := slices.ContainsFunc(append(w.machines(target), w.template), func(m string) bool {
			kept := w.kept(m)
			return w.runs(m).version >= r.parent.version && kept[len(kept)-1].version <= from.version &&
				(m == w.template || w.runs(w.template).version <= from.version)
		})
		jumps = jumps || rewrites
		maySkip = maySkip || !isAncestor || rewrites && !r.carries || !isOnRecord
	}
	return maySkip, jumps
}

// follow runs the commands that the refusal of r advises. It deletes a tenant that runs a version
// which was rolled back, if its rows fit no other.
func (w *world) follow(r *release, got connecttest.Outcome, advice []string) {
	if strings.Contains(got.Out+got.Err, "lists no conversion") {
		w.finishConversions()
	}
	for _, line := range advice {
		var misfits []string
		err := shell(line, func(words ...string) connecttest.Outcome {
			w.events["advised command"]++
			got, name := w.run(0, words...), words[slices.Index(words, "--on-machine")+1]
			if got.Code == exit.Refused && strings.Contains(got.Out, "lists no conversion") {
				w.finishConversions() // an advised rollback has resumed one
				got = w.run(0, words...)
			}
			switch {
			case strings.Contains(got.Out+got.Err, "do not fit"):
				misfits = slices.DeleteFunc(w.machines(name), func(m string) bool {
					return m == w.template || slices.Contains(r.lineage(), w.runs(m))
				})
			case words[1] == "rollback":
				w.events["advised rollback"]++
			case words[1] == "show" && !slices.ContainsFunc(r.lineage(),
				func(a *release) bool { return a.source == got.Out }):
				w.fail("the advice installs a version that was rolled back")
			}
			return got
		})
		for _, name := range misfits {
			w.drop(name)
		}
		if len(misfits) == 0 {
			w.must(err)
		}
	}
}

// catchUp heeds a warning: it pushes each release before r that a machine has missed.
func (w *world) catchUp(r *release, target string) {
	w.takeStraysBack(r)
	for _, name := range w.machines(target) {
		missed, _ := r.parent.since(w.runs(name))
		if w.runs(name) == r {
			continue
		}
		for _, m := range missed {
			w.pushNext(m, name)
		}
	}
}

// pushNext pushes a release to a machine that runs its parent.
func (w *world) pushNext(r *release, machine string) {
	for w.work(machine) {
	}
	if w.run(0, "script", "push", w.file(r), "--on-machine", machine).Code != exit.OK {
		w.fail("%s refuses %v, which follows the one that it runs", machine, r)
	}
}

// takeStraysBack rolls back the tenants that run no ancestor of r, or deletes them if that fails.
// It reports whether there were any.
func (w *world) takeStraysBack(r *release) (found bool) {
	for _, name := range w.tenants() {
		common := w.runs(name)
		for !slices.Contains(r.lineage(), common) {
			common = common.parent
		}
		if common == w.runs(name) {
			continue
		}
		found = true
		to := fmt.Sprint(common.version)
		if w.run(0, "script", "rollback", "--to", to, "--on-machine", name).Code != exit.OK {
			w.drop(name)
		}
	}
	return found
}

// rollBack takes all machines, or one tenant, back by one or two releases.
func (w *world) rollBack() {
	target, from := allTenants, w.head()
	if w.oneIn(3) {
		target = draw(w, w.tenants())
		from = w.runs(target)
	}
	to := from.parent
	if to == nil {
		return
	}
	if to.parent != nil && w.oneIn(4) {
		to = to.parent
	}
	w.rollBackTo(to, target)
}

func (w *world) rollBackTo(to *release, target string) {
	words := []string{"script", "rollback", "--to", fmt.Sprint(to.version), "--on-machine", target}
	if kept := w.kept(w.machines(target)[0]); target != allTenants && w.oneIn(2) &&
		len(kept) > 1 && kept[1] == to {
		words = slices.Delete(words, 2, 4)
	}
	if w.oneIn(4) {
		w.run(0, append(slices.Clone(words), "--plan")...)
	}
	before := map[string][]*release{}
	for _, name := range w.machines("*") {
		before[name] = w.kept(name)
	}
	if w.oneIn(4) && target == allTenants && w.run(1+w.rand.IntN(3), words...).Code != exit.OK {
		w.events["interrupted rollback"]++
	}
	got := w.run(0, words...)
	for _, name := range w.machines(target) {
		w.judgeRollback(name, to, got, before[name], before[w.template])
	}
	if got.Code != exit.OK {
		if w.runs(w.template) != before[w.template][0] {
			w.fail("the template has gone back, although a tenant has not")
		}
		return
	}
	w.events["rollback "+wayTo(target)]++
	if target == allTenants && w.runs(w.template).version > to.version { // as its warning says
		w.run(0, append(words[:5:5], w.template)...)
	}
}

// judgeRollback checks where a machine stands after a rollback. own and ofTemplate are the releases
// that it and the template had kept before.
func (w *world) judgeRollback(
	name string, to *release, got connecttest.Outcome, own, ofTemplate []*release,
) {
	isOld := func(r *release) bool { return r.version <= to.version }
	from, now := own[0], w.runs(name)
	switch at := slices.Index(ofTemplate, own[len(own)-1]); {
	case isOld(from):
		if now != from {
			w.fail("the rollback has taken %s from %v to %v", name, from, now)
		}
	case isOld(now):
		undone, _ := from.since(now)
		for _, r := range undone {
			w.events[map[string]string{
				"plain": "rollback of a plain version", "optional": "rollback of a new field",
				"required": "rollback of a new field", "retype": "rollback of a type",
				"unit": "rollback with a function", "scale": "rollback with a function",
			}[r.kind]]++
		}
		if !slices.Contains(own, now) {
			w.events["rollback of a new tenant"]++
		}
	case got.Code == exit.OK:
		w.fail("the rollback has succeeded, but %s runs %v", name, now)
	case strings.Contains(got.Out+got.Err, "do not fit") && slices.ContainsFunc(now.lineage(),
		func(r *release) bool { return r.tag != now.tag }):
		w.events["rollback refused"]++
	case name == w.template && slices.ContainsFunc(w.tenants(),
		func(tenant string) bool { return !isOld(w.runs(tenant)) }):
		w.events["template held back"]++
	case slices.ContainsFunc(own, isOld):
		w.fail("%s has kept the script, and does not go back from %v", name, now)
	case at >= 0 && slices.ContainsFunc(ofTemplate[at:], isOld):
		w.fail("%s has signed up on %v, and does not go back with its template", name, own[len(own)-1])
	default:
		w.events["rollback without history"]++
	}
}

// signUp creates a tenant with the script of the template and no history, as a node does.
func (w *world) signUp() {
	if len(w.tenants()) >= maxTenants {
		w.dropOne()
	}
	w.signUps++
	name := fmt.Sprint("t-", w.signUps)
	w.tell("%s signs up on %v", name, w.runs(w.template))
	w.Add(w.t, name, w.template, w.runs(w.template).source, directory.Ready)
	w.amounts[name] = map[string]int{}
	for _, key := range []string{"a", "b", "c"}[:draw(w, []int{0, 1, 3, 3, 3})] {
		w.amounts[name][key] = 1 + w.rand.IntN(50)
		w.call(name, "put", key, w.amounts[name][key])
	}
	w.events["sign-up"]++
}

// isWitness reports whether a tenant runs a release that the template has not seen. If it were
// lost, no push could know of the releases between.
func (w *world) isWitness(name string) bool {
	return w.runs(name).version > w.runs(w.template).version
}

func (w *world) dropOne() {
	if name := draw(w, w.tenants()); !w.isWitness(name) {
		w.drop(name)
	}
}

func (w *world) drop(name string) {
	w.tell("%s is dropped", name)
	w.Set(name, directory.Dropped)
	delete(w.amounts, name)
	if len(w.tenants()) == 0 {
		w.signUp()
	}
}

// backup is a tenant at an earlier time.
type backup struct {
	name     string
	release  *release
	amounts  map[string]int
	snapshot []byte
}

func (w *world) snapshot(name string) []byte {
	snapshot, err := w.Machine(name).Snapshot()
	w.must(err)
	defer snapshot.Release()
	var data bytes.Buffer
	_, err = snapshot.WriteTo(&data)
	w.must(err)
	return data.Bytes()
}

func (w *world) backUp() {
	name := draw(w, w.tenants())
	if name == w.spoiled { // the model does not know its amounts
		name = w.tenants()[0]
	}
	w.backups = append(w.backups, w.backupOf(name))
}

func (w *world) backupOf(name string) backup {
	w.tell("%s is backed up on %v", name, w.runs(name))
	return backup{name, w.runs(name), maps.Clone(w.amounts[name]), w.snapshot(name)}
}

func (w *world) restore() { w.restoreFrom(draw(w, w.backups)) }

// withdraw takes a release back everywhere, ships others, and restores a backup from in between.
// The next release often has the same number.
func (w *world) withdraw() {
	good := w.head()
	w.deploy(good, allTenants, 0)
	w.backUp()
	earlier := w.backups[len(w.backups)-1]
	ship := func(step int) {
		r := w.head().next(w.head().version+step, draw(w, goodKinds), w.oneIn(4), w.oneIn(2))
		w.tell("release %v", r)
		w.deploy(r, allTenants, 0)
	}
	ship(1)
	w.backUp()
	b := w.backups[len(w.backups)-1]
	w.rollBackTo(good, allTenants)
	for range 1 + w.rand.IntN(2) {
		ship(1 + w.rand.IntN(2))
	}
	if w.oneIn(2) && w.spoil(b) {
		w.restoreFrom(earlier)
		w.drop(w.spoiled)
		return
	}
	w.restoreFrom(b)
}

// spoil restores a backup of a release that was rolled back as a further tenant, and pushes the
// newest release to it with --skip-checks. It reports whether that tenant exists.
func (w *world) spoil(b backup) bool {
	head := w.head()
	if w.runs(w.template) != head || slices.Contains(head.lineage(), b.release) {
		return false
	}
	b.name, w.spoiled = "t-spoiled", "t-spoiled"
	w.load(b)
	w.amounts[b.name] = map[string]int{}
	got := w.run(0, "script", "push", w.file(head), "--skip-checks", "--on-machine", b.name)
	if got.Code != exit.OK {
		w.drop(b.name)
		return false
	}
	w.events["withdrawn version in a history"]++
	return true
}

func (w *world) load(b backup) {
	w.tell("%s is restored on %v", b.name, b.release)
	w.Add(w.t, b.name, w.template, b.release.source, directory.Ready)
	w.must(w.Machine(b.name).Restore(bytes.NewReader(b.snapshot)))
	if b.release.version <= w.runs(w.template).version { // the model has no advice for a canary
		running, _ := w.Machine(b.name).Running()
		w.MarkRestored(max(running.Index, 1))
	}
	w.amounts[b.name] = maps.Clone(b.amounts)
}

// restoreFrom brings a tenant back. The release of the backup may have been rolled back since, if
// the template shows that.
func (w *world) restoreFrom(b backup) {
	head := w.head()
	_, isAncestor := head.since(b.release)
	if w.amounts[b.name] != nil && w.isWitness(b.name) ||
		!isAncestor && (w.runs(w.template) != head || b.release.version > head.version) {
		return
	}
	w.load(b)
	w.events["restore"]++
	w.check()
	switch {
	case !isAncestor:
		w.events["restore of a version that was rolled back"]++
		if slices.ContainsFunc(head.lineage(), func(r *release) bool {
			return r.version == b.release.version
		}) {
			w.events["restore of a number that was used again"]++
		}
		w.deploy(head, draw(w, []string{b.name, allTenants}), 0)
		if w.amounts[b.name] != nil && slices.Contains(w.kept(b.name), b.release) {
			w.drop(b.name) // no function rollback of the model knows its history
		}
	case !w.oneIn(3):
		target := allTenants
		if w.runs(w.template) == head && b.release != head && !w.oneIn(3) {
			target = b.name
		}
		w.deploy(head, target, 0)
	}
}

// convert lets each machine do one step of its conversions.
func (w *world) convert() {
	for _, name := range w.machines("*") {
		if w.work(name) {
			w.tell("%s has converted some rows", name)
			w.events["conversion half done"]++
		}
	}
	w.check()
}

func (w *world) finishConversions() {
	w.tell("all conversions end")
	for _, name := range w.machines("*") {
		for w.work(name) {
		}
	}
}
