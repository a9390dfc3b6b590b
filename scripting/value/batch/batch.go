// Package batch (not meant for users) encodes several calls of a script as one request, and their
// outcomes as one result. The calls run in order, with no other call between them. A call that
// fails does not undo the others. A batch is a query if all of its calls are, and otherwise a
// command.
//
// Both are values of package value. A call and a result within them are encoded, as strings:
//
//	request   ["@batch", is a transaction, [kind, call, kind, call, …]]
//	result    [outcome, …], or nil if a check has failed
//	outcome   result, or [code, message] of a failure, or [milliseconds, topic, …] of a wait,
//	          whose last element is [call] if the command has given other arguments
//
// A kind has 8 times the scope of the call added to it.
//
// Scripts of language version 5 have no batches. Package scripting runs them.
package batch

import (
	"errors"
	"fmt"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting/value"
)

// Name is the name of the reserved command and query.
const Name = "@batch"

// The limits of a batch. They decide which commands fail, so all nodes have the same.
const (
	MaxItems     = 32 << 10
	MaxArguments = 64 << 10 // of one call
	MaxScopes    = 16
)

// ErrInvalid is wrapped by the errors of Decode and DecodeOutcomes.
var ErrInvalid = errors.New("batch: invalid encoding")

// Kind is the kind of an Item.
type Kind uint8

// The kinds of items.
const (
	Query    Kind = 1
	Command  Kind = 2
	Blocking Kind = 3 // a command that may wait; if it does, the batch ends there
	// Check is a query that has to give the result in the next item, of kind Want, or nothing runs.
	// Checks precede all other items, and have no outcomes.
	Check Kind = 4
	Want  Kind = 5
)

// scopeStep is what each scope adds to an encoded kind.
const scopeStep = 8

// IsCommand reports whether an item of this kind may write.
func (k Kind) IsCommand() bool { return k == Command || k == Blocking }

// Item is an encoded call, or the result that a check wants.
type Item struct {
	Kind Kind
	Data []byte
	// Scope is a number that the script can read during the call, such as a database number. Only a
	// script that declares state.scopes accepts a scope other than 0.
	Scope uint8
}

// Batch is a list of calls.
type Batch struct {
	// IsTransaction requires an outcome for every call. Other batches may end after any call, and the
	// client sends the rest again.
	IsTransaction bool
	Items         []Item
	// Scopes is the number of scopes that Decode accepts. Default: 1.
	Scopes int
}

// Append appends the request.
func (b Batch) Append(dst []byte) []byte {
	dst = value.AppendString(value.AppendArray(dst, 3), Name)
	dst = value.AppendArray(value.AppendBool(dst, b.IsTransaction), 2*len(b.Items))
	for _, item := range b.Items {
		dst = value.AppendNumber(dst, float64(item.Kind)+scopeStep*float64(item.Scope))
		dst = value.AppendString(dst, item.Data)
	}
	return dst
}

// Decode reads what follows the name in a request. It reuses the array of b.Items, and the items
// share the memory of the request.
func (b *Batch) Decode(r value.Reader) error {
	flag, _ := r.Next() // after an error, a token has the kind Nil
	list, _ := r.Next()
	if flag.Kind != value.Bool || list.Kind != value.Array || list.Len%2 != 0 {
		return fmt.Errorf("%w: want a boolean and an array of kinds and calls", ErrInvalid)
	}
	if list.Len/2 > MaxItems {
		return fmt.Errorf("%w: %d calls, at most %d", ErrInvalid, list.Len/2, MaxItems)
	}
	b.IsTransaction, b.Items = flag.Bool, b.Items[:0]
	last := Want
	for i := range list.Len / 2 {
		n, _ := r.Number()
		data, _ := r.Next()
		var scope uint8
		if n >= scopeStep && n < scopeStep*float64(b.Scopes) {
			scope = uint8(n / scopeStep)
			n -= scopeStep * float64(scope)
		}
		if !(n >= 1 && n <= float64(Want)) || data.Kind != value.String || !b.allows(last, Kind(n)) {
			return fmt.Errorf("%w: item %d", ErrInvalid, i+1)
		}
		last = Kind(n)
		b.Items = append(b.Items, Item{last, data.Bytes, scope})
	}
	if last == Check || r.More() {
		return fmt.Errorf("%w: wrong length", ErrInvalid)
	}
	return nil
}

// allows reports whether one kind may follow another.
func (b *Batch) allows(last, next Kind) bool {
	return (last == Check) == (next == Want) && (next != Check || last == Want) &&
		(next != Blocking || !b.IsTransaction)
}

// Wait is what a command waits for.
type Wait struct {
	Topics []string
	MS     int64  // the limit in milliseconds; zero: no limit
	Call   []byte // the call to retry with; nil: the same call
}

// Outcome is how a call has ended.
type Outcome struct {
	core.Result
	Wait *Wait // if set, the command was undone and has no result
}

// Append appends the outcome.
func (o Outcome) Append(dst []byte) []byte {
	switch {
	case o.Wait != nil:
		dst = value.AppendArray(dst, 1+len(o.Wait.Topics)+min(len(o.Wait.Call), 1))
		dst = value.AppendNumber(dst, float64(o.Wait.MS))
		for _, topic := range o.Wait.Topics {
			dst = value.AppendString(dst, topic)
		}
		if len(o.Wait.Call) > 0 {
			dst = value.AppendString(value.AppendArray(dst, 1), o.Wait.Call)
		}
		return dst
	case o.Failure != nil:
		dst = value.AppendString(value.AppendArray(dst, 2), o.Failure.Code)
		return value.AppendString(dst, o.Failure.Message)
	}
	return value.AppendString(dst, o.Value)
}

// DecodeOutcomes appends the outcomes in a result to dst. They share its memory. ran is false if a
// check has failed.
func DecodeOutcomes(dst []Outcome, result []byte) (_ []Outcome, ran bool, err error) {
	r := value.NewReader(result)
	list, err := r.Next()
	if err != nil || list.Kind != value.Array && list.Kind != value.Nil {
		return dst, false, fmt.Errorf("%w: want an array of outcomes", ErrInvalid)
	}
	for i := range list.Len {
		o, ok := readOutcome(&r)
		if !ok {
			return dst, false, fmt.Errorf("%w: outcome %d", ErrInvalid, i+1)
		}
		dst = append(dst, o)
	}
	return dst, list.Kind == value.Array, nil
}

func readOutcome(r *value.Reader) (o Outcome, ok bool) {
	head, _ := r.Next()
	if head.Kind != value.Array || head.Len < 2 {
		o.Value = head.Bytes
		return o, head.Kind == value.String
	}
	first, _ := r.Next()
	var texts []string
	var call []byte
	for i := range head.Len - 1 {
		t, _ := r.Next()
		if t.Kind == value.Array && t.Len == 1 && i > 0 && i == head.Len-2 {
			if t, _ = r.Next(); t.Kind != value.String || first.Kind != value.Number {
				return o, false
			}
			call = t.Bytes
			break
		}
		if t.Kind != value.String {
			return o, false
		}
		texts = append(texts, string(t.Bytes))
	}
	if first.Kind == value.Number {
		return Outcome{Wait: &Wait{Topics: texts, MS: int64(first.Number), Call: call}}, true
	}
	o.Failure = &core.Failure{Code: string(first.Bytes), Message: texts[0]}
	return o, first.Kind == value.String
}
