package machines

import (
	"cmp"
	"context"
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/access"
	"github.com/tidelock-raft/tidelock/core/directory"
	"github.com/tidelock-raft/tidelock/core/sleep"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/base/answer"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/members/cluster"
)

const (
	// maxProvisions bounds the tasks of a node that create or drop machines for applications, so that
	// a burst of sign-ups leaves room for the requests of operators.
	maxProvisions = maxTasks * 3 / 4
	// provisionPause is the time before a creation is tried again that had to wait for another change.
	provisionPause = 50 * time.Millisecond
	// resumeTime is how long after a creation a repeat of its request still compares the scripts.
	// Later the machine has data, and only the operator changes its script.
	resumeTime = 10 * time.Minute
	// keyBytes is the length of the digest in directory.Group.Key.
	keyBytes = 12
)

// provisioner creates machines like a template, and drops them, for applications. Unlike the
// creator, it waits for the outcome, and its requests may be repeated.
//
// The guard has checked the names of a request. The provisioner checks what depends on the
// directory: the limits of the template, and the template of a machine to drop.
type provisioner struct {
	life   context.Context // ends with the node
	log    *slog.Logger
	policy func() *access.Policy

	cluster   *cluster.State
	editor    *editor
	creator   *creator
	templates *templates

	slots chan struct{} // capacity maxProvisions; one element for each request
}

func newProvisioner(life context.Context, c Config, ed *editor, cr *creator) *provisioner {
	return &provisioner{
		life: life, log: c.Log, cluster: c.Cluster, editor: ed, creator: cr, templates: newTemplates(c),
		policy: func() *access.Policy { return c.Replicas.Default().Access().Policy },
		slots:  make(chan struct{}, maxProvisions),
	}
}

// admitted returns a verb that first takes a slot.
func (p *provisioner) admitted(handle verb) verb {
	return func(ctx context.Context, a *asked) (any, error) {
		select {
		case p.slots <- struct{}{}:
			defer func() { <-p.slots }()
			return handle(ctx, a)
		default:
			return nil, answer.Busy("many machines are being created or dropped; try again")
		}
	}
}

// provision implements directory.Provision.
//
// A push to a pattern of names lists the machines again at its end. So it either finds the new
// machine, or has changed the template before that was in the directory. For that case, provision
// reads the template again afterwards. The same holds for an update of all zone rules.
func (p *provisioner) provision(ctx context.Context, a *asked) (any, error) {
	digest := sha256.Sum256(fmt.Appendf(nil, "%q %q", a.user, cmp.Or(a.Key, rand.Text())))
	a.Key, a.note = hex.EncodeToString(digest[:keyBytes]), noteOfProvision(a)
	g, installed, err := p.ensure(ctx, a)
	if err != nil {
		return nil, err
	}
	isOwn := g.Key == a.Key
	isNew := g.Key != "" && g.History.After == 0 && // a restored machine keeps its script
		(g.State == directory.Creating ||
			isOwn && g.Epoch == 1 && time.Since(time.Unix(0, g.Changed)) < resumeTime)
	if isOwn { // the machine gets its script even if the client no longer waits
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(p.life, taskTime)
		defer cancel()
	}
	g, err = p.awaitReady(ctx, g)
	switch {
	case err != nil:
	case g.Like != a.Like:
		err = p.templates.checkAlike(ctx, g, a.Like)
	case isNew:
		if err = p.templates.copyZoneRules(ctx, g); err == nil { // a newer script may need a new zone
			err = p.templates.bringUpToDate(ctx, g, installed)
		}
	}
	if _, isFinal := errors.AsType[*core.Failure](err); err != nil && !isFinal && isOwn {
		err = fmt.Errorf("%w: machine %s is being created (%v); repeat the request",
			core.ErrUnknownOutcome, a.Name, err)
	}
	if err != nil {
		return nil, err
	}
	return directory.Outcome{Group: g, Changed: isOwn}, nil
}

// noteOfProvision describes a request like the command of tidelock.
func noteOfProvision(a *asked) string {
	note := fmt.Sprintf("machine create %s --like %s", a.Name, a.Like)
	if a.MaxSize != nil {
		note += fmt.Sprint(" --max-size ", *a.MaxSize)
	}
	if a.Replicas != 0 {
		note += fmt.Sprint(" --replicas ", a.Replicas)
	}
	return note
}

// ensure returns the group of a machine, which it creates if there is none. installed is the script
// that this call has given it, or nil.
func (p *provisioner) ensure(
	ctx context.Context, a *asked,
) (_ *directory.Group, installed *script, _ error) {
	for {
		d := p.cluster.Directory().Only(a.Name)
		if g := d.Live(a.Name); g != nil {
			return g, nil, nil
		}
		err := answer.Busy("an earlier machine " + a.Name + " is being dropped; try again")
		if !slices.ContainsFunc(d.Groups, (*directory.Group).MayAdmit) {
			var g *directory.Group
			if g, installed, err = p.create(ctx, *a); err == nil {
				return g, installed, nil
			}
		}
		if _, ok := errors.AsType[blocked](err); ok {
			return nil, nil, err
		}
		if hasCode(err, directory.CodeExists, directory.CodePending) { // another request was first
			err = cmp.Or(p.cluster.CatchUp(ctx), answer.Busy(err.Error()))
		}
		if !errors.Is(err, core.ErrBusy) || errors.Is(err, core.ErrUnknownOutcome) ||
			!pause(ctx, provisionPause) {
			return nil, nil, err
		}
	}
}

// blocked is a core.ErrBusy that lasts too long to wait for. It is answered at once, because a
// client whose time ends during an attempt does not learn the reason.
type blocked string

func (e blocked) Error() string      { return string(e) }
func (blocked) Is(target error) bool { return target == core.ErrBusy }

// create commits the creation of a machine with the script that its template has now.
func (p *provisioner) create(ctx context.Context, a asked) (*directory.Group, *script, error) {
	t, err := p.templates.read(ctx, a.Like)
	if err != nil {
		return nil, nil, err
	}
	if !p.may(&a, access.Operation("machines")) {
		if err := t.checkLimits(&a); err != nil {
			return nil, nil, err
		}
	}
	a.MaxSize = cmp.Or(a.MaxSize, &t.maxSize)
	if a.Replicas == 0 { // it grows as the template does
		a.Wanted, a.WantedLater = t.wanted, t.growsLater
	}
	if !t.growsLater {
		a.Replicas = cmp.Or(a.Replicas, t.replicas)
	}
	install, services, err := p.creator.installOf(ctx, a.Name, t.source, t.language)
	if err != nil {
		return nil, nil, err
	}
	g, err := p.creator.begin(ctx, &a, t.withLibraries(install), services)
	p.logAudit(&a, err)
	return g, t.script, err
}

// awaitReady waits until a machine admits clients. Its creation may begin again in another group.
func (p *provisioner) awaitReady(
	ctx context.Context, begun *directory.Group,
) (g *directory.Group, _ error) {
	var d *directory.Directory
	awaitTrue(ctx, taskTime, func() bool {
		if now := p.cluster.Directory(); now != d {
			d, g = now, now.Live(begun.Name)
		}
		return g == nil || g.State == directory.Ready
	})
	switch {
	case g == nil || g.Creation() != begun.Creation():
		reason := "it was dropped meanwhile"
		if failures := d.Only(begun.Name).Failures; len(failures) > 0 {
			reason += ", or its creation has failed: " + failures[len(failures)-1].Reason
		}
		return nil, answer.Busy(fmt.Sprintf("machine %s is not ready: %s", begun.Name, reason))
	case g.State != directory.Ready:
		return nil, answer.Busy("machine " + g.Name + " is not ready yet")
	}
	return g, nil
}

// deprovision implements directory.Deprovision.
func (p *provisioner) deprovision(ctx context.Context, a *asked) (any, error) {
	if err := p.creator.refuseUnrestored(a); err != nil {
		return nil, err
	}
	isMeant := func(g *directory.Group) bool { return a.Group == 0 || g.Creation() == a.Group }
	var outcome directory.Outcome
	for !outcome.Changed { // a creation may begin again in another group meanwhile
		g := p.cluster.Directory().Live(a.Name)
		if g == nil || !isMeant(g) {
			break
		}
		err := p.drop(ctx, a, g)
		outcome.Changed = err == nil
		if hasCode(err, directory.CodeOutdated, directory.CodeNotFound) {
			err = p.cluster.CatchUp(ctx) // another request was first
		}
		if err != nil {
			return nil, err
		}
	}
	isGone := func() bool {
		return !slices.ContainsFunc(p.cluster.Directory().Groups, func(g *directory.Group) bool {
			return g.Name == a.Name && g.State == directory.Dropped && isMeant(g) && g.MayAdmit()
		})
	}
	awaitTrue(ctx, taskTime, isGone)
	if !isGone() {
		return nil, fmt.Errorf("%w: machine %s is dropped, but most of its replicas are not deleted yet",
			core.ErrUnknownOutcome, a.Name)
	}
	return outcome, nil
}

// drop commits the drop of a group, if the user may drop it.
func (p *provisioner) drop(ctx context.Context, a *asked, g *directory.Group) error {
	isCopy := func(other *directory.Group) bool {
		return other.Like == g.Name && other.State != directory.Dropped
	}
	switch {
	case p.may(a, access.Operation("machines")):
	case g.Like == "" || !p.may(a, access.Provisioning(g.Name, g.Like)):
		return answer.Refusal(core.CodeForbidden, "user %s may not drop the machine %s, which was not "+
			"created like a template of that user", a.user, g.Name)
	case slices.ContainsFunc(p.cluster.Directory().Groups, isCopy):
		return answer.Refusal(core.CodeForbidden, "user %s may not drop the machine %s, which is the "+
			"template of another", a.user, g.Name)
	}
	a.note = "machine drop " + g.Name
	if g.Like != "" {
		a.note += " (created with --like " + g.Like + ")"
	}
	err := p.editor.drop(ctx, a, g)
	p.logAudit(a, err)
	return err
}

// may reports whether the user of a request is allowed an action. If the user loses the right
// meanwhile, the stamp of the change is refused.
func (p *provisioner) may(a *asked, action core.Action) bool {
	if a.user == "" || access.IsBuiltIn(a.user) {
		return true
	}
	u := p.policy().User(a.user)
	return u != nil && u.May(action)
}

// logAudit logs a change that was proposed, as the guard does for other requests.
func (p *provisioner) logAudit(a *asked, err error) {
	outcome := "ok"
	if err != nil {
		outcome = err.Error()
	}
	if a.user != "" {
		p.log.Info("audit", "user", a.user, "action", a.note, "outcome", outcome)
	}
}

// hasCode reports whether an error is a *core.Failure with one of some codes.
func hasCode(err error, codes ...string) bool {
	f, ok := errors.AsType[*core.Failure](err)
	return ok && slices.Contains(codes, f.Code)
}

// pause waits, and reports whether ctx then leaves time for another attempt. An attempt that the
// deadline cuts off would turn a refusal into an unknown outcome.
func pause(ctx context.Context, d time.Duration) bool {
	if end, ok := ctx.Deadline(); ok && time.Until(end) < d+setReserve {
		return false
	}
	return sleep.For(ctx, d) == nil
}
