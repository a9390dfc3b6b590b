package machinesim

import (
	"fmt"
	"slices"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/access"
	"github.com/tidelock-raft/tidelock/core/directory"
)

// users is what the operator knows of access control. No name is used twice.
type users struct {
	names    []string
	revoked  []string // whose removal has returned
	enforced bool     // turning access control on has returned, and nothing has relaxed it since
	relaxed  int      // counts the attempts to turn it off, and the recoveries
}

// draw returns one of the newest users, or the one who was revoked last.
func (u *users) draw(w *world) string {
	if n := len(u.revoked); n > 0 && w.Chance(0.2) {
		return u.revoked[n-1]
	}
	return pick(w, u.names[max(0, len(u.names)-3):], func(string) bool { return true })
}

// bars returns a function that reports whether a request that begins now must not have been carried
// out. The empty user is anonymous.
func (u *users) bars(user string) func() bool {
	isBarred, relaxed := u.enforced && (user == "" || slices.Contains(u.revoked, user)), u.relaxed
	return func() bool { return isBarred && relaxed == u.relaxed }
}

func (u *users) relax() { u.enforced, u.relaxed = false, u.relaxed+1 }

func (w *world) addUser() {
	name := fmt.Sprint("user", len(w.users.names))
	w.users.names = append(w.users.names, name)
	admin := []access.Grant{{Role: access.Admin}}
	w.changeAccess(access.Change{Op: access.AddUser, User: name, Grants: admin}, func() {})
}

// revoke adds a user, and removes one of those that clients use.
func (w *world) revoke() {
	w.addUser()
	name, relaxed := w.users.draw(w), w.users.relaxed
	w.changeAccess(access.Change{Op: access.RemoveUser, User: name}, func() {
		if relaxed == w.users.relaxed {
			w.count(revoked)
			w.users.revoked = append(w.users.revoked, name)
		}
	})
}

func (w *world) enableAccess() {
	relaxed := w.users.relaxed
	w.changeAccess(access.Change{Op: access.Enable}, func() {
		w.users.enforced = w.users.enforced || relaxed == w.users.relaxed
	})
}

func (w *world) disableAccess() {
	w.users.relax()
	w.changeAccess(access.Change{Op: access.Disable}, func() { w.count(disabled) })
}

// changeAccess submits a change to the leader, and calls returned once the other groups know of it.
func (w *world) changeAccess(c access.Change, returned func()) {
	p := w.leader(core.DefaultGroup)
	if p == nil {
		return
	}
	w.Logf("operator: %v", &c)
	r := stamped(access.OfChange, access.Encode(c))
	r.Local = true // a forwarded change could overtake a later one
	p.Submit(r, func(reply core.Reply) {
		if succeeded(reply) {
			p.spreadFloor(func() {
				w.Logf("operator: %v has returned", &c)
				returned()
			})
		}
	})
}

// spreadFloor does what the guard does: it sends the floor to all groups that may admit clients,
// until they have committed it. A group that is being created cannot become ready below it.
func (p *process) spreadFloor(done func()) {
	d := p.directory()
	floor := access.Floor{History: p.history.ID, Index: d.Floor, Enabled: d.Access}
	r, lacking := stamped(access.OfFloor, access.Encode(floor)), slices.Clone(d.Groups)
	confirmed := map[core.GroupID]bool{}
	var attempt func()
	attempt = func() {
		lacking = slices.DeleteFunc(lacking, func(g *directory.Group) bool {
			now := p.directory().Group(g.ID)
			return confirmed[g.ID] || now == nil || !now.MayAdmit()
		})
		if len(lacking) == 0 {
			done()
			return
		}
		for _, g := range lacking {
			r.Group = g.ID
			if isReady(p.directory().Group(g.ID)) {
				p.route(g, r, func(reply core.Reply) {
					confirmed[g.ID] = confirmed[g.ID] || succeeded(reply)
				})
			}
		}
		p.After(200*millisecond, attempt)
	}
	attempt()
}
