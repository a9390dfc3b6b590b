package loads

import (
	"fmt"
	"slices"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/lab/faults"
	"github.com/tidelock-raft/tidelock/cli/internal/lab/rules"
	"github.com/tidelock-raft/tidelock/cli/internal/lab/whole"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
)

// signUpsLoad creates machines like a template, while faults strike.
type signUpsLoad struct {
	template *whole.Machine
	backend  *rules.SignUps
	judge    *rules.Judge
}

// signUps returns that load.
func signUps() []whole.Part {
	l := new(signUpsLoad)
	return []whole.Part{{
		Name: "sign-ups", Kind: whole.Work, Odds: 20,
		OnlyBecause: "a sign-up is no call of a script",
		Needs:       []whole.Trait{whole.Kept},
		Causes:      []string{"service_shared"}, // the grant of provision limits a user to some machines
		Prepare:     func(w *whole.World) { l.template = w.PlaceNamed("template", rules.TenantScript) },
		Start:       l.start,
		Strikes: []whole.Strike{
			{Name: "sign a tenant up", Weight: 8, Begin: l.signUp},
			{Name: "sign a tenant up while a node is down", Weight: 3, AtRest: true, Begin: l.lackNode},
		},
	}}
}

func (l *signUpsLoad) start(w *whole.World) whole.Load {
	config := w.Create(l.template)
	if w.Users.App != "" {
		w.Must("role grant app provision --on-machine tenant-* --like", l.template.Name)
	}
	var err error
	l.judge = w.Judge("sign-ups", rules.SignUpsSays)
	l.backend, err = rules.NewSignUps(config, w.Truth, l.template.Name, l.judge)
	w.Check(err)
	return whole.Load{Tell: l.backend.Tell, Finish: func() []rules.Verdict {
		l.backend.Finish()
		return nil
	}}
}

// signUp asks for a machine under the faults of the round.
func (l *signUpsLoad) signUp(w *whole.World) bool {
	if w.Truth.LacksRoom() {
		return false
	}
	l.begin(w)
	return true
}

// lackNode checks that sign-ups go on while one node is down.
func (l *signUpsLoad) lackNode(w *whole.World) bool {
	if w.Truth.MayHinder(w.IDs()[0]) || !toleratesFailure(w, l.template.Name) {
		return false
	}
	faults.End(w, "kill one before a sign-up", rules.Killed, w.Shuffled()[0])
	w.Pass(w.Between(0, rules.SettleTime))
	t := l.begin(w)
	w.Await("sign up while a node is down", func() error {
		w.Pass(time.Second)
		return l.backend.Repeat(t)
	})
	return true
}

// begin asks for a new machine, and checks it at the end of the round.
func (l *signUpsLoad) begin(w *whole.World) *rules.Tenant {
	w.Expect("few_replicas")
	w.Unsettle("sign a tenant up")
	t, err := l.backend.Begin()
	w.Note("  %s: %.300v", t.Name, err)
	want := l.templateReplicas(w)
	w.AfterHeal(func() {
		if err != nil { // the machine may have been created at any time since
			want = l.templateReplicas(w)
		}
		w.Check(l.backend.End(t))
		l.awaitReplicas(w, t.Name, want)
		g, _ := w.Replica(awaitLeader(w, t.Name), t.Name)
		l.judge.Holds("size limits", g.MaxSize == l.template.MaxSize,
			"machine %s has the size limit %d, want %d", t.Name, g.MaxSize, l.template.MaxSize)
		w.Replicas[t.Name] = l.template.Replicas
	})
	return t
}

// templateReplicas returns each number of replicas that the template may have had in this round.
func (l *signUpsLoad) templateReplicas(w *whole.World) []int {
	counts := []int{l.template.Replicas}
	for _, r := range w.Round.Resizes {
		if r.Machine == l.template.Name {
			counts = append(counts, r.Replicas)
		}
	}
	return counts
}

// awaitReplicas waits until a tenant has one of the wanted numbers of replicas. A tenant does not
// follow later changes of its template, so it then gets the number that the template has at rest.
func (l *signUpsLoad) awaitReplicas(w *whole.World, name string, want []int) {
	var got []core.NodeID
	w.Await("give "+name+" its last replica", func() error { // it may begin without
		g := w.Rest().Find(name, directory.Ready)
		got = g.Replicas
		if lacksSome := len(got) < g.Wanted; lacksSome || !slices.Contains(want, len(got)) {
			return fmt.Errorf("it is on %v and waits for %d, want a number of replicas in %v", got,
				g.Wanted, want)
		}
		return nil
	})
	if len(got) != l.template.Replicas {
		w.Must("machine set --wait 2s", name, "--replicas", l.template.Replicas)
		w.Rest()
	}
}
