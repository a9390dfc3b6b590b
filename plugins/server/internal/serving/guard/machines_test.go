package guard

import (
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/access"
	"github.com/tidelock-raft/tidelock/core/directory"
	"github.com/tidelock-raft/tidelock/core/engine"
	"github.com/tidelock-raft/tidelock/core/session"
	"github.com/tidelock-raft/tidelock/scripting"
)

// The groups of a fleet.
const shop, bank core.GroupID = 20, 30

// fleet is a world with the machines shop and bank.
type fleet struct {
	*world
	groups map[core.GroupID]*other
	asked  []core.Request // of the directory
}

// other is a group that applies each entry at once.
type other struct {
	core.Service // only Submit
	fleet        *fleet
	mu           sync.Mutex
	machine      *session.Machine
	index        core.Index
	isDown       bool // it has no majority
	lagging      bool // stale queries without AtLeast meet a script that lacks them
}

func inFleet(t *testing.T, test func(f *fleet)) {
	inWorld(t, func(w *world) {
		f := &fleet{world: w, groups: map[core.GroupID]*other{}}
		f.place(directory.Change{Op: directory.OpEnable})
		f.place(directory.Change{Op: directory.OpAnnounce, Node: 1, Disk: 1})
		f.create(shop, "shop")
		f.create(bank, "bank")
		f.attach()
		test(f)
	})
}

func (f *fleet) attach() {
	f.guard.config.Service, f.guard.config.Directory = f, f.machine.Directory
}

func (f *fleet) place(c directory.Change) {
	s := access.Stamp{Content: access.OfDirectory, User: access.NodeUser}
	f.append(core.EntrySession, append(s.Append(nil), directory.Encode(c)...))
	if failure := f.apply().Failure; failure != nil {
		f.t.Fatal(failure)
	}
}

func (f *fleet) create(id core.GroupID, name string) {
	one := []core.NodeID{1}
	f.place(directory.Change{Op: directory.OpCreate, New: &directory.Group{
		ID: id, Name: name, History: core.History{ID: 1}, Replicas: one, Leader: 1,
		Seed: &directory.Seed{Node: 1},
	}})
	f.place(directory.Change{Op: directory.OpReport, Group: id, Epoch: 1, Replicas: one, Floor: 1})
	inner, err := scripting.New(scripting.KV(), scripting.Config{Language: scripting.NewestLanguage})
	if err != nil {
		f.t.Fatal(err)
	}
	f.groups[id] = &other{fleet: f, machine: session.Wrap(inner)}
}

func (f *fleet) Status() core.NodeStatus {
	s := f.world.Status()
	s.History = &core.History{ID: 7}
	return s
}

func (f *fleet) Submit(requests []core.Request) {
	for _, r := range requests {
		switch o := f.groups[r.Group]; {
		case o != nil:
			Floored(o, o.machine.Access).Submit([]core.Request{r})
		case r.Kind == core.RequestDirectory:
			f.asked = append(f.asked, r)
			r.Caller.Replied(r.Token, core.Reply{})
		default:
			f.world.Submit([]core.Request{r})
		}
	}
}

func (o *other) Submit(requests []core.Request) {
	for _, r := range requests {
		r.Caller.Replied(r.Token, o.answer(&r))
	}
}

func (o *other) answer(r *core.Request) (reply core.Reply) {
	o.mu.Lock()
	defer o.mu.Unlock()
	state, failure := o.machine.Access(), &reply.Result.Failure
	switch {
	case r.Kind == core.RequestBackup, r.Kind == core.RequestLog, r.Kind == core.RequestResync:
	case o.isDown && r.Level != core.Stale:
		reply.Err = &core.NotLeaderError{}
	case r.Level == core.Stale && o.lagging && r.AtLeast == 0:
		*failure = &core.Failure{Code: "unknown_query"}
	case r.Kind == core.RequestQuery:
		reply.Index = o.index
		if *failure = state.Policy.Refuses(r.User, r.Checked); *failure == nil {
			reply.Result = o.machine.Query(r.Data)
		}
	case r.Kind != core.RequestProbe:
		*failure = admit(o.machine, r.Group, r.Kind, r.Data)
		if *failure != nil {
			break
		}
		o.index++
		e := core.Entry{Position: core.Position{Index: o.index}, Kind: core.EntrySession, Data: r.Data}
		if r.Kind == core.RequestCommand {
			e.Kind = core.EntryCommand
		}
		results, _ := o.machine.Apply(nil, []core.Entry{e})
		reply.Result, reply.Index = results[0], o.index
	}
	return reply
}

var root = &core.Credentials{Certificate: "root"}

// turnOn turns access control on for all groups.
func (f *fleet) turnOn() { f.want(nil, changeOf(access.Change{Op: access.Enable}), "ok") }

// user adds a user with one grant.
func (f *fleet) user(name string, role access.Role, machine string) *core.Credentials {
	grants := []access.Grant{{Role: role, Machine: machine}}
	f.want(root, changeOf(access.Change{Op: access.AddUser, User: name, Grants: grants}), "ok")
	return &core.Credentials{Certificate: name}
}

func on(group core.GroupID, r core.Request) core.Request {
	r.Group = group
	return r
}

func removalOf(user string) core.Request {
	return changeOf(access.Change{Op: access.RemoveUser, User: user})
}

func verb(r directory.Request) core.Request {
	return core.Request{Kind: core.RequestDirectory, Data: directory.Encode(r)}
}

func inSession(kind core.RequestKind, h session.Header, command []byte) core.Request {
	data, _ := h.AppendBinary(nil)
	return core.Request{Kind: kind, Data: append(data, command...)}
}

func keyed(key string, command core.Request) core.Request {
	h := session.Header{Op: session.OpKeyed, Key: core.CommandKey{Key: key}}
	return inSession(core.RequestKeyed, h, command.Data)
}

// trail returns the last n records, as USER: ACTION.
func (f *fleet) trail(n int) (lines []string) {
	all := f.machine.Access().Trail
	for _, r := range all[len(all)-n:] {
		lines = append(lines, r.User+": "+r.Action)
	}
	return lines
}

func TestGrantForOneMachineAllowsNothingOnAnother(t *testing.T) {
	inFleet(t, func(f *fleet) {
		f.turnOn()
		ann := f.user("ann", access.Admin, "shop")
		state := access.Encode(access.Request{Check: new(access.Operation("state"))})
		for _, r := range []core.Request{
			write, read, backup, keyed("k", write), {Kind: core.RequestLog}, {Kind: core.RequestResync},
			{Kind: core.RequestProbe}, {Kind: core.RequestAccess, Data: state},
			inSession(core.RequestSession, session.Header{Op: session.OpOpen}, nil),
			callOf(core.RequestQuery, core.Linearizable, "@script"),
		} {
			f.want(ann, on(shop, r), "ok")
			f.want(ann, on(bank, r), "forbidden")
			f.want(ann, r, "forbidden")
			f.want(nil, on(shop, r), "unauthenticated")
		}
		f.want(ann, on(bank, write), "forbidden: user ann may not call the command put on machine bank")
		f.want(ann, on(shop, removalOf("root")), "forbidden: user ann may not manage users and access")
		f.want(ann, on(shop, removal), "forbidden")
		f.want(f.user("bob", access.Write, ""), on(shop, read), "forbidden")
		f.want(root, on(99, read), core.ErrNoMachine.Error())
		f.want(nil, on(99, read), "unauthenticated")
	})
}

func TestVerbsOfTheDirectoryHaveRightsAndRecords(t *testing.T) {
	inFleet(t, func(f *fleet) {
		f.turnOn()
		users := []*core.Credentials{
			f.user("ann", access.Admin, "shop"), f.user("bob", access.Read, ""),
			f.user("ops", access.Operate, ""), root,
		}
		for first, verbs := range [][]directory.Verb{
			1: {directory.List, directory.Survey},
			2: {directory.Rebalance, directory.Drain, directory.Cancel},
			3: {directory.Upload, directory.Create, directory.Restore, directory.Recover, directory.Drop},
		} {
			for _, v := range verbs {
				r := on(shop, verb(directory.Request{Verb: v, Name: "shop", Node: 2}))
				f.want(users[first-1], r, "forbidden")
				f.want(users[first], r, "ok")
				if got := f.asked[len(f.asked)-1]; got.User != users[first].Certificate ||
					got.Checked != f.guard.policy().Index || got.Group != core.DefaultGroup {
					t.Errorf("%s: got %+v", v, got)
				}
			}
		}
		f.want(root, verb(directory.Request{Verb: directory.Drain, Plan: true}), "ok")
		f.want(users[0], on(shop, backup), "ok")
		f.want(users[0], on(shop, callOf(core.RequestCommand, 0, "@rollback")), "")
		if got, want := f.trail(10), []string{
			"ops: cluster rebalance", "ops: cluster drain 2", "ops: cluster drain 2 --cancel",
			"root: machine create shop", "root: machine restore shop",
			"root: cluster recover --on-machine shop", "root: machine drop shop",
			"ann: on machine shop: backup",
		}; !slices.Equal(got[:8], want) || got[8] != "ann: on machine shop: script rollback" ||
			!strings.HasPrefix(got[9], got[8]+" (refused: ") {
			t.Errorf("got %q, want %q and a refused rollback", got, want)
		}
		set := verb(directory.Request{
			Verb: directory.Set, Name: "shop", MaxSize: new(int64), Replicas: 3,
			Nodes: []core.NodeID{4, 5, 6},
		})
		f.want(users[2], set, "forbidden")
		f.want(root, set, "ok")
		if got := f.trail(1)[0]; got != "root: machine set shop --max-size 0 --replicas 3 --nodes 4,5,6" {
			t.Errorf("got the record %q", got)
		}
		f.isCutOff = true
		f.want(root, verb(directory.Request{Verb: directory.Drop, Name: "shop"}), "not the leader")
		f.want(users[0], on(shop, backup), "ok")
	})
}

func TestClientsForgeNoEntries(t *testing.T) {
	inFleet(t, func(f *fleet) {
		stamp := func(of access.Content) []byte {
			s := access.Stamp{Content: of, User: access.NodeUser}
			return append(s.Append(nil), `{"history":"7","index":99}`...)
		}
		for range 2 {
			for _, group := range []core.GroupID{core.DefaultGroup, shop} {
				for _, kind := range []core.RequestKind{core.RequestStamped, core.RequestSession} {
					f.want(root, core.Request{Group: group, Kind: kind, Data: stamp(access.OfFloor)}, "invalid")
				}
			}
			f.want(root, core.Request{Kind: core.RequestChange, Data: []byte(`{"epoch":9}`)},
				"invalid: the field epoch")
			for _, kind := range []core.RequestKind{core.RequestChange, core.RequestAdmit} {
				f.want(root, core.Request{Group: shop, Kind: kind}, "invalid: the cluster places")
			}
			f.want(root, changeOf(access.Change{Op: access.Enable}), "ok")
		}
		for of, group := range map[access.Content]core.GroupID{
			access.OfFloor: core.DefaultGroup, access.OfDirectory: shop, access.OfChange: shop,
		} {
			q := engine.Proposal{Group: group, Kind: core.RequestStamped, Data: stamp(of)}
			if Admit(&q, access.NewState(), noMachine) == nil {
				t.Errorf("group %d admits content %d", group, of)
			}
		}
		f.want(nil, core.Request{Group: shop, Kind: core.RequestSession, Data: stamp(access.OfFloor)},
			"unauthenticated")
	})
}

// elsewhere makes a change as another node would, of which this one learns nothing.
func (f *fleet) elsewhere(c access.Change) {
	f.change(c)
	floor := access.Floor{History: 7, Index: core.Index(len(f.log)), Enabled: c.Op != access.Disable}
	entry := access.Stamp{Content: access.OfFloor, User: access.NodeUser}.Append(nil)
	entry = append(entry, access.Encode(floor)...)
	for id, o := range f.groups {
		o.answer(&core.Request{Group: id, Kind: core.RequestStamped, Data: entry})
	}
}

func TestFloorStopsANodeThatHasMissedARevocation(t *testing.T) {
	inFleet(t, func(f *fleet) {
		f.turnOn()
		ann := f.user("ann", access.Admin, "shop")
		all := []core.Request{write, read, backup, {Kind: core.RequestLog}, {Kind: core.RequestResync}}
		f.elsewhere(access.Change{Op: access.RemoveUser, User: "ann"})
		f.isCutOff = true
		for _, r := range all {
			f.want(ann, on(shop, r), undecided)
		}
		f.isCutOff = false
		f.want(root, on(shop, write), "ok")
		for _, r := range all {
			f.want(ann, on(shop, r), "unauthenticated")
		}
	})
}

func TestFloorStopsANodeThatHasMissedEnable(t *testing.T) {
	inFleet(t, func(f *fleet) {
		f.elsewhere(access.Change{Op: access.Enable})
		f.isCutOff = true
		for _, r := range []core.Request{write, read, backup} {
			f.want(nil, on(shop, r), undecided)
		}
		f.isCutOff = false
		f.want(root, on(shop, read), "ok")
		f.want(nil, on(shop, write), "unauthenticated")
		f.elsewhere(access.Change{Op: access.Disable})
		f.want(nil, on(shop, write), "ok")
	})
}

func TestRevocationWaitsForEveryMachine(t *testing.T) {
	inFleet(t, func(f *fleet) {
		f.turnOn()
		f.user("ann", access.Read, "*")
		f.groups[bank].isDown = true
		f.user("bob", access.Read, "*") // takes nothing away
		const missing = "is committed, but machine bank has not confirmed it"
		f.want(root, removalOf("ann"), "access-pending: the change "+missing)
		f.want(root, removalOf("ann"),
			"access-pending: there is no user ann; the last change of access "+missing)
		f.groups[shop].isDown = true
		f.groups[bank].isDown = false
		f.want(root, removalOf("ann"), "not_found")
		for id, o := range f.groups {
			if got, want := o.machine.Access().Policy.Floor.Index, f.machine.Directory().Floor; got != want {
				t.Errorf("group %d: got the floor %d, want %d", id, got, want)
			}
		}
		f.groups[bank].isDown = true
		disable := changeOf(access.Change{Op: access.Disable})
		f.want(root, disable, "access-pending: the change is committed, but the machines bank and shop")
		f.want(nil, disable, "access-pending")
		f.want(nil, removalOf("bob"), "ok") // access control is off
		f.groups[shop].isDown = false
		f.place(directory.Change{Op: directory.OpDrop, Group: bank})
		f.want(nil, disable, "access-pending: the change "+missing) // its replica may still serve
		f.place(directory.Change{Op: directory.OpDeleted, Group: bank, Node: 1, Epoch: 1})
		f.want(nil, disable, "ok")
	})
}

func TestRefusalOfAMachineNeedsOnlyItsOwnGroup(t *testing.T) {
	inFleet(t, func(f *fleet) {
		unknown := on(shop, callOf(core.RequestQuery, core.Stale, "nothing"))
		for _, who := range []*core.Credentials{nil, root} {
			o := f.groups[shop]
			f.want(who, on(shop, write), "ok")
			f.isCutOff, o.lagging = true, true
			f.want(who, on(shop, read), "ok")
			f.want(who, unknown, "unknown_query")
			f.isCutOff, o.isDown = false, true
			f.want(who, on(shop, read), undecided)
			o.isDown, o.lagging = false, false
			f.want(root, changeOf(access.Change{Op: access.Enable}), "ok")
		}
	})
}

// A stamp with the index of an entry that is overwritten could pass the floor of a revocation.
func TestPolicyThatIsOnlyInTheLogAllowsNothingOnOtherMachines(t *testing.T) {
	inFleet(t, func(f *fleet) {
		f.turnOn()
		f.addUser("ann", access.Admin)
		machine, applied := f.machine, f.applied
		f.restart()
		f.machine, f.applied, f.guard.config.State = machine, applied, machine.Access
		f.attach()
		f.isCutOff = true
		f.want(root, read, "ok")
		f.want(root, on(shop, read), undecided)
		f.isCutOff = false
		f.want(root, on(shop, read), "ok")
	})
}

func TestKeysOfAMachineBelongToAUserNotToAName(t *testing.T) {
	inFleet(t, func(f *fleet) {
		f.turnOn()
		ann := f.user("ann", access.Write, "shop")
		f.user("bob", access.Write, "shop")
		another := on(shop, keyed("k", callOf(core.RequestCommand, 0, "put", "x", "2")))
		f.want(ann, on(shop, keyed("k", write)), "ok")
		f.want(root, removalOf("bob"), "ok")
		f.want(ann, another, session.CodeKeyReused)
		f.want(root, removalOf("ann"), "ok")
		f.want(f.user("ann", access.Write, "shop"), another, "ok")
	})
}

// noMachine is the contract of a machine without optional interfaces.
var noMachine = new(session.Contract)

func TestAuditTrailHasNoToken(t *testing.T) {
	inFleet(t, func(f *fleet) {
		f.turnOn()
		name := "tl.ada." + strings.Repeat("A", 26)
		data := `{"stream":1,"piece":0,"passes":1,"collection":"` + name + `"}`
		f.want(root, core.Request{Kind: core.RequestBackup, Data: []byte(data)}, "ok")
		if got, want := f.trail(1)[0], "root: export (a token)"; got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	})
}
