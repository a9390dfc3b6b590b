package grpcapi

import (
	"cmp"

	"google.golang.org/grpc/codes"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting/value"
	"github.com/tidelock-raft/tidelock/scripting/value/jsonvalue"
	"github.com/tidelock-raft/tidelock/transport/api"
)

// The numbers of the fields in api.proto.
const (
	requestName, requestArgs             = 1, 2
	answerValue, answerData, answerIndex = 1, 2, 3
	eventID, eventValue                  = 1, 2
	putKey, putValue, putData            = 1, 2, 3 // GetRequest and DeleteRequest have the same key
	getData                              = 2
)

// callCopies is how often a call is in memory on its way to the service: as it was encoded, and
// with its key or in the frame that a gateway sends.
const callCopies = 2

// encode reads the request, chooses its machine, and returns the call that build makes of it.
// Afterwards only the call counts in the budget.
func (x *exchange) encode(build func(e *encoder, message []byte) error) ([]byte, error) {
	before := x.hold.Bytes()
	message, err := x.receive()
	if err != nil {
		return nil, err
	}
	name, err := machineIn(message)
	if err == nil {
		err = x.choose(string(name[:min(len(name), maxTextBytes)]))
	}
	if err != nil {
		return nil, err
	}
	e := encoder{most: cmp.Or(x.server.node.MaxRequestBytes, api.MaxBodyBytes), hold: &x.hold,
		size: len(message)}
	room := min(len(message), e.most) + 32 // with a name, and the heads beyond the limit
	if err := x.hold.Take(callCopies*room, len(message)); err != nil {
		return nil, err
	}
	e.data = make([]byte, 0, room)
	err = build(&e, message)
	x.hold.Set(before + callCopies*room)
	if err != nil || jsonvalue.IsPlain(e.data) {
		return e.data, err
	}
	o, err := x.server.optionsOf(x.ctx)
	if err != nil {
		return nil, err
	}
	return x.machine.Fit(x.ctx, &o, e.data)
}

// request appends the call in a Request.
func (e *encoder) request(message []byte) error {
	var name []byte
	n := 0
	err := eachField(message, func(f field) {
		if f.is(requestName) {
			name = f.bytes
		} else if f.is(requestArgs) {
			n++
		}
	})
	if err == nil {
		err = e.begin(name, n)
	}
	i := 0
	for argument := range repeated(message, requestArgs) {
		i++
		if err != nil {
			break
		}
		err = e.argument(i, argument)
	}
	return err
}

func (x *exchange) command() error { return x.run(core.RequestCommand) }
func (x *exchange) query() error   { return x.run(core.RequestQuery) }

// run is Machine.Call and Machine.Query.
func (x *exchange) run(kind core.RequestKind) error {
	data, err := x.encode((*encoder).request)
	if err != nil {
		return err
	}
	return x.answer(x.do(kind, data))
}

// answer sends the value of a reply, or returns its error.
func (x *exchange) answer(reply core.Reply, err error) error {
	if err != nil {
		return err
	}
	return x.sendAnswer(reply.Result.Value, reply.Index)
}

// indexBytes bounds the field index of an Answer.
const indexBytes = 11

// sendAnswer sends an Answer with a value.
func (x *exchange) sendAnswer(v []byte, index core.Index) error {
	return x.send(indexBytes+wireSize(v), len(v), func(dst []byte) ([]byte, error) {
		return appendValue(appendVarint(dst, answerIndex, uint64(index)), answerValue, v)
	})
}

// keyValue carries out a call of the machine kv: name, the key in the request, and what more
// appends, which are n arguments together. It passes the other fields of the request to see.
func (x *exchange) keyValue(
	kind core.RequestKind, name string, n int, see func(field), more func(*encoder) error,
) (core.Reply, error) {
	data, err := x.encode(func(e *encoder, message []byte) error {
		var key []byte
		err := eachField(message, func(f field) {
			if f.is(putKey) {
				key = f.bytes
			} else if see != nil {
				see(f)
			}
		})
		if err = cmp.Or(err, e.begin([]byte(name), n), e.text(key)); err == nil && more != nil {
			err = more(e)
		}
		return err
	})
	if err != nil {
		return core.Reply{}, err
	}
	d, err := api.Describe(x.ctx, x.machine.Service)
	if err != nil {
		return core.Reply{}, err
	}
	if !api.IsKeyValue(d) {
		return core.Reply{}, &statusError{codes.Unimplemented, "no_route",
			"KeyValue requires the machine kv, but " + d.Name + " runs; use Machine"}
	}
	return x.do(kind, data)
}

// put is KeyValue.Put.
func (x *exchange) put() error {
	var content field
	values := 0
	return x.answer(x.keyValue(core.RequestCommand, "put", 2, func(f field) {
		if f.is(putValue) {
			content, values = f, values+1
		} else if f.is(putData) {
			content = f
		}
	}, func(e *encoder) error {
		last := content
		switch content = (field{}); { // the message is not to be kept
		case last.number == putData:
			return e.bytes(last.bytes)
		case values > 1:
			return errParts
		}
		return e.argument(2, last.bytes)
	}))
}

// get is KeyValue.Get.
func (x *exchange) get() error {
	wantsData := false
	reply, err := x.keyValue(core.RequestQuery, "get", 1, func(f field) {
		if f.number == getData {
			wantsData = f.bits != 0
		}
	}, nil)
	r := value.NewReader(reply.Result.Value)
	text, _ := r.Next()
	if err != nil || !wantsData || text.Kind != value.String {
		return x.answer(reply, err)
	}
	n := len(text.Bytes)
	return x.send(indexBytes+headBytes+n, n, func(dst []byte) ([]byte, error) {
		dst = appendVarint(dst, answerIndex, uint64(reply.Index))
		return appendBytes(dst, answerData, text.Bytes), nil
	})
}

// delete is KeyValue.Delete.
func (x *exchange) delete() error {
	return x.answer(x.keyValue(core.RequestCommand, "del", 1, nil, nil))
}
