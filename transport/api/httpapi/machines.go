package httpapi

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/transport/api"
	"github.com/tidelock-raft/tidelock/transport/api/diagnose"
)

// machinesPath begins the paths that name a machine.
const machinesPath = "/v1/machines/"

// machinePaths are the beginnings of the paths that every machine has.
var machinePaths = []string{
	"/v1/commands/", "/v1/queries/", "/v1/watch", "/v1/state", "/v1/script", "/v1/timers",
	"/v1/eval", "/v1/batch", "/v1/sessions", "/v1/streams", "/openapi.json", "/status",
}

// path returns the path in the pattern of a route.
func (r route) path() string {
	_, path, _ := strings.Cut(r.pattern, " ")
	return path
}

// isOfMachine reports whether each machine has the route, under its name.
func (r route) isOfMachine() bool {
	for _, head := range machinePaths {
		if strings.HasPrefix(r.path(), head) {
			return true
		}
	}
	return formsOf("", r.path()) != nil
}

// pathOn returns a path of the default machine for the machine of a name. Without a name it is the
// same.
func pathOn(name, path string) string {
	if name == "" {
		return path
	}
	return machinesPath + name + strings.TrimPrefix(path, "/v1")
}

// cutMachine splits a path into the name of a machine and the rest, which lacks /v1.
func cutMachine(path string) (name, rest string, ok bool) {
	tail, ok := strings.CutPrefix(path, machinesPath)
	if !ok {
		return "", path, false
	}
	name, _, _ = strings.Cut(tail, "/")
	return name, tail[len(name):], true
}

// named returns the name of the machine in a stream's line or in the URL, or an empty string.
func (x *exchange) named() string { return cmp.Or(x.lineMachine, x.request.PathValue("machine")) }

// checkMachineHeader refuses the header with which gRPC chooses a machine, unless the path agrees.
func (x *exchange) checkMachineHeader() error {
	for _, name := range x.request.Header["Raft-Machine"] {
		if name != cmp.Or(x.named(), core.DefaultMachine) {
			return fmt.Errorf("%w: the header Raft-Machine does not select a machine; use the path %sNAME/…",
				api.ErrMalformed, machinesPath)
		}
	}
	return nil
}

// onMachine handles a request by the rule of its route, on the machine that its URL names.
func (r route) onMachine(x *exchange) (err error) {
	ctx := x.request.Context()
	if x.machine, err = x.server.machines.Use(ctx, x.named()); err != nil {
		if r.isStream(x) && api.OutcomeOf(err).HTTP >= 500 {
			return (&stream{exchange: x}).end(fmt.Errorf("%w: %w", api.ErrStalled, err))
		}
		if r.pattern == batchPattern && isForbidden(err) {
			if lines, unread := x.readLines(batchLines); unread == nil {
				return x.declineAll(lines, err)
			}
		}
		return err
	}
	defer x.machine.Release()
	x.hold.ChargeToMachine(cmp.Or(x.machine.Name, core.DefaultMachine))
	x.stateMachineHistory()
	err = x.machine.Guarded(ctx, r.pattern, func() error { return r.handle(x) })
	x.hideMachineHistory(err)
	return err
}

// listMachines answers with the machines that the parameters select.
func (x *exchange) listMachines() error {
	if err := x.only(diagnose.SelectionParameters...); err != nil {
		return err
	}
	selection, err := diagnose.ParseSelection(x.params.Get)
	if err != nil {
		return api.Malformed("%v", err)
	}
	isStale := x.options.Level == core.Stale
	list, err := x.cluster().SelectMachines(x.request.Context(), isStale, selection)
	if err != nil {
		return err
	}
	return x.sendDocument(jsonType, append(list, '\n'))
}
