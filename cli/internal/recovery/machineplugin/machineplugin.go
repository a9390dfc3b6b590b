// Package machineplugin decides which machine plugin a stored state belongs to, and loads the state
// into that plugin. Every command that loads a backup or replays a log does so by Choice.Load.
//
// A source records its plugin in backup.Meta.Plugin. For an earlier source, the first bytes of the
// state tell a script and a machine of package gomachine. Any other machine needs --machine, unless
// its label begins with the name of its plugin.
package machineplugin

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"

	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/quote"
	"github.com/tidelock-raft/tidelock/core/session"
	"github.com/tidelock-raft/tidelock/persist/backup"
	"github.com/tidelock-raft/tidelock/plugins"
	"github.com/tidelock-raft/tidelock/plugins/defaults"
)

// ErrNoPlugin is returned by Choice.Load if no plugin can be opened for a state: the binary lacks
// the plugin, or the Choice does not fit. It never means damage.
var ErrNoPlugin = errors.New("machineplugin: no plugin for the state")

// Choice is what the user has said about the plugin. The zero value leaves it to the state.
type Choice struct {
	Name    string                                // of --machine; empty: not set
	Options func(plugin string) map[string]string // nil: the defaults
}

// Machine is a state in its plugin.
type Machine struct {
	*session.Machine
	Plugin string
}

// Load opens the plugin of a state, calls prepare unless that is nil, and restores body to its end.
// A nil body is the empty state. It returns ErrNoPlugin, or an error of body or the machine.
func (c Choice) Load(
	meta backup.Meta, body io.Reader, env plugins.Env, prepare func(*session.Machine),
) (m Machine, err error) {
	var in *state
	if body != nil {
		in = &state{Reader: body}
	}
	plugin, isCertain, err := c.choose(meta, in, env)
	if err != nil {
		return m, err
	}
	if m, err = c.open(plugin, env); err != nil {
		return m, err
	}
	if prepare != nil {
		prepare(m.Machine)
	}
	if in == nil {
		return m, nil
	}
	if err = m.Restore(in); err == nil || !isCertain {
		_, _ = io.Copy(io.Discard, in) // a checksum may follow the state; in keeps the error
	}
	if err != nil && !isCertain {
		err = errUnreadable(plugin, err)
	}
	if err == nil && m.Commands() != nil && session.ContractOf(m.Inner()).CommandLister == nil {
		err = refuse("the data list the commands of machine %s, but this binary's machine does not; "+
			"run the command with the binary of its nodes", plugin)
	}
	if err = cmp.Or(in.err, err); err != nil { // a machine may take a timeout for damage
		_ = m.Close() // nothing of it lasts
		return Machine{}, err
	}
	return m, nil
}

// Check returns ErrNoPlugin if the user has named a plugin that did not write the state.
func (c Choice) Check(meta backup.Meta, body io.Reader) (err error) {
	if c.Name != "" {
		_, _, err = c.choose(meta, &state{Reader: body}, plugins.Env{})
	}
	return err
}

// choose returns the plugin of a state. isCertain is false if the state itself does not name it.
func (c Choice) choose(
	meta backup.Meta, in *state, env plugins.Env,
) (plugin string, isCertain bool, _ error) {
	switch {
	case meta.Name != "": // always a script, whatever --machine the nodes have
		return defaults.Machine, true, nil
	case meta.Plugin != "" && cmp.Or(c.Name, meta.Plugin) != meta.Plugin:
		return "", false, c.errOther(meta.Plugin)
	case meta.Plugin != "":
		return meta.Plugin, true, nil
	case in == nil:
		return cmp.Or(c.Name, defaults.Machine), false, nil
	}
	signer, err := in.signer()
	if err != nil {
		return "", false, err
	}
	if signer != "" && cmp.Or(c.Name, signer) == signer {
		return signer, true, nil
	}
	label, _, _ := strings.Cut(meta.Machine, " ")
	labelsPlugin := label != defaults.Machine && isBuiltIn(label)
	if c.Name == "" && !labelsPlugin {
		return "", false, refuse("the data belong to a machine in Go whose plugin they do not name; " +
			"run the command with the binary and the --machine of its nodes")
	}
	// A plugin may wrap a machine of another name, so compare with what the plugin writes.
	plugin = cmp.Or(c.Name, label)
	own, err := c.signerOf(plugin, env)
	switch {
	case err != nil || own == signer:
		return plugin, signer != "", err
	case signer == "":
		return "", false, errUnreadable(plugin, core.ErrCorrupt)
	}
	return "", false, c.errOther(signer)
}

// open returns an empty machine.
func (c Choice) open(plugin string, env plugins.Env) (Machine, error) {
	if plugin != c.Name && !isBuiltIn(plugin) {
		return Machine{}, refuse("the data belong to machine %s, which this binary lacks; run the "+
			"command with the binary and the --machine of its nodes", plugin)
	}
	var options map[string]string
	if c.Options != nil {
		options = maps.Clone(c.Options(plugin))
	}
	if plugin == defaults.Machine {
		delete(options, "script") // the data have their own
	}
	inner, err := plugins.OpenMachine(plugin, env, options)
	if err != nil {
		return Machine{}, exit.Mark(err, ErrNoPlugin)
	}
	return Machine{session.Wrap(inner), plugin}, nil
}

// signerOf returns the machine that the snapshots of a plugin name, if any.
func (c Choice) signerOf(plugin string, env plugins.Env) (string, error) {
	m, err := c.open(plugin, env)
	if err != nil {
		return "", err
	}
	defer m.Close() // nothing of it lasts
	var empty bytes.Buffer
	snapshot, err := m.Inner().Snapshot()
	if err == nil {
		defer snapshot.Release()
		_, err = snapshot.WriteTo(&empty)
	}
	return signerIn(empty.Bytes()), err
}

func isBuiltIn(name string) bool {
	return slices.ContainsFunc(plugins.List(plugins.Machine), func(p plugins.Plugin) bool {
		return p.Name == name
	})
}

func (c Choice) errOther(plugin string) error {
	return refuse("the data belong to machine %s, but --machine is %s; set --machine to %[1]s",
		plugin, c.Name)
}

// errUnreadable is the error of a plugin that may be the wrong one. To such a plugin, an intact
// state looks damaged, so that claim is left out.
func errUnreadable(plugin string, err error) error {
	reason := ""
	if !errors.Is(err, core.ErrCorrupt) {
		reason = fmt.Sprintf(" (%v)", err)
	}
	return refuse("machine %s cannot read the data%s, which do not name their plugin; run the "+
		"command with the binary and the --machine of their nodes", plugin, reason)
}

func refuse(format string, args ...any) error {
	return exit.Mark(exit.Usagef(format, args...), ErrNoPlugin)
}

// signature matches the beginning of a snapshot of package scripting or gomachine.
var signature = quote.Pattern(`^(?:TLOCKLUA|tidelock go 1 ([\w-]+)\n)`)

// signerIn returns the machine that the beginning of a snapshot names, if any.
func signerIn(head []byte) string {
	found := signature().FindSubmatch(head)
	if found == nil {
		return ""
	}
	return cmp.Or(string(found[1]), defaults.Machine)
}

// state reads a snapshot with its sessions, and keeps the first error other than io.EOF.
type state struct {
	io.Reader
	err error
}

// Read implements io.Reader.
func (s *state) Read(p []byte) (int, error) {
	n, err := s.Reader.Read(p)
	if err != io.EOF {
		s.err = cmp.Or(s.err, err)
	}
	return n, err
}

// signer returns the machine that the snapshot names, if any. Read then begins again.
func (s *state) signer() (string, error) {
	var seen bytes.Buffer
	var inner head
	err := session.Wrap(&inner).Restore(io.TeeReader(s, &seen))
	s.Reader = io.MultiReader(&seen, s.Reader)
	return signerIn(inner.bytes), cmp.Or(s.err, err)
}

// head is a machine that restores only the first bytes of its state.
type head struct {
	core.StateMachine // nil: sessions call only Restore
	bytes             []byte
}

// Restore implements core.StateMachine.
func (h *head) Restore(r io.Reader) (err error) {
	h.bytes, err = io.ReadAll(io.LimitReader(r, backup.MaxNameBytes))
	return err
}
