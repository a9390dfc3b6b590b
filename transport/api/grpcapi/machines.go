package grpcapi

import (
	"cmp"
	"slices"

	"google.golang.org/grpc/metadata"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/transport/api"
)

const (
	// machineField is the number of the field machine, in all requests that have one.
	machineField = 15
	// machineKey names the machine in the metadata of a call, and in the header of its answer.
	machineKey = "raft-machine"
)

// machineOperations are the operations of Machine.Cluster that each machine has.
var machineOperations = []string{"status", "members", "health"}

// machineIn returns the field machine of a request.
func machineIn(message []byte) (name []byte, err error) {
	err = eachField(message, func(f field) {
		if f.is(machineField) {
			name = f.bytes
		}
	})
	return name, err
}

// choose sets the machine of the call, once: that of the field, or else of the metadata.
func (x *exchange) choose(name string) error {
	for _, other := range metadata.ValueFromIncomingContext(x.ctx, machineKey) {
		if name = cmp.Or(name, other); other != name && other != "" {
			return api.Malformed("the call names two machines, %.80q and %.80q", name, other)
		}
	}
	if name == "" {
		x.hold.ChargeToMachine(core.DefaultMachine)
		return nil
	}
	m, err := x.server.machines.Use(x.ctx, name)
	if err != nil {
		return err
	}
	x.machine, x.named = m, cmp.Or(m.Name, core.DefaultMachine)
	x.hold.ChargeToMachine(x.named)
	return nil
}

// confirm puts the machine that the client has named into the header, which servers that know no
// machines do not. Errors get none, or clients without credentials would learn which names exist.
func (x *exchange) confirm() error {
	name := x.named
	x.named = ""
	if name == "" {
		return nil
	}
	return x.SetHeader(metadata.Pairs(machineKey, name))
}

// guarded runs a handler by the rule of its method. Where that is deferred, the handler may choose
// another machine, whose guard then decides what the client learns of an error.
func (x *exchange) guarded(handle func(*exchange) error) error {
	x.machine = x.server.machines.Default()
	if !api.Rules[x.method].IsDeferred {
		return x.machine.Guarded(x.ctx, x.method, func() error { return handle(x) })
	}
	err := handle(x)
	defer x.machine.Release()
	return x.machine.Guarded(x.ctx, x.method, func() error { return err })
}

// checkOperation refuses an operation on the whole cluster for another machine than the default.
func (x *exchange) checkOperation(operation string) error {
	if x.machine.Name == "" || slices.Contains(machineOperations, operation) {
		return nil
	}
	return api.Malformed("a machine has the operations status, members and health; for %.80q, omit "+
		"the machine", operation)
}
