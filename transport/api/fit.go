package api

import (
	"context"
	"errors"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting/value/jsonvalue"
)

// languageAge is how long Language trusts the cluster's word that a script has an older language.
const languageAge = time.Second

// Fit returns encoded values, which may have the exact form of package jsonvalue, in the form that
// the machine gets. So an older script, and each node that runs it, gets the bytes that it always
// has. Fit may ask the cluster; that time is taken from o.Timeout.
func (m *Machine) Fit(ctx context.Context, o *Options, exact []byte) ([]byte, error) {
	if jsonvalue.IsPlain(exact) {
		return exact, nil
	}
	language, err := m.Language(ctx, o, jsonvalue.ExactFrom)
	if err != nil {
		return nil, err
	}
	return jsonvalue.For(language, exact), nil
}

// Language returns the version of the language of the script, or zero. It may ask the cluster to
// confirm a version below from; that time is taken from o.Timeout.
func (m *Machine) Language(ctx context.Context, o *Options, from uint32) (uint32, error) {
	d, err := Describe(ctx, m.Service)
	if err == nil && d.Language < from && m.mayLag(d, o, from) {
		asked := time.Now()
		if d, err = m.DescribeNow(ctx, o); d.Language > 0 {
			m.confirmed.Store(&confirmedLanguage{d.Language, asked})
		}
	}
	return d.Language, err
}

// confirmedLanguage is the version of the language that the cluster has named, and when.
type confirmedLanguage struct {
	version uint32
	at      time.Time
}

// mayLag reports whether the cluster has to confirm a description: this node may not have applied
// the newest script yet. A read that may be old needs no leader, and a machine in Go has no script.
func (m *Machine) mayLag(d core.Description, o *Options, from uint32) bool {
	if o.Level == core.Stale || o.Level == core.Bounded || d.Name != "" && d.Language == 0 {
		return false
	}
	last := m.confirmed.Load()
	return last == nil || last.version >= from || time.Since(last.at) >= languageAge
}

// DescribeNow describes the script by a linearizable query, whose time is taken from o.Timeout.
func (m *Machine) DescribeNow(ctx context.Context, o *Options) (core.Description, error) {
	ctx, cancel := o.Context(ctx)
	defer cancel()
	reply, err := new(Options).Do(ctx, m.Service, core.RequestQuery, DescribeQuery())
	if end, ok := ctx.Deadline(); ok {
		o.Timeout = max(time.Until(end), 1)
	}
	if _, isRefused := errors.AsType[*core.Failure](err); err != nil && !isRefused ||
		core.IsDenied(err) {
		return core.Description{}, err
	}
	d, err := m.DecodeDescription(reply.Result.Value)
	if err != nil { // a machine in Go does not know the query, and may describe itself otherwise
		return Describe(ctx, m.Service)
	}
	return d, nil
}
