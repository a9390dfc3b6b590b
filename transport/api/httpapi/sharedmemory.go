package httpapi

import (
	"cmp"
	"time"

	"github.com/tidelock-raft/tidelock/core"
)

// The memory of a shared request first counts for no user, like a stranger's memory. The part of a
// batch counts for the user of its token, from before its calls start until that user has all
// answers. If the request lasts, the rest counts for a user whose call keeps it open.

// strangerTime is the longest time from the start of the calls until chargeWaiting.
const strangerTime = 100 * time.Millisecond

// batchBytes is the memory for a batch of a shared request, beside its lines: a stack while it
// waits for the cluster, and then the first bytes of its two holds, which a Hold does not count.
const batchBytes = 8 << 10

// admit counts each batch in the share of its user, and declines those that do not fit. That
// precedes the search for the machine, so a refusal does not show whether the machine exists.
func (list *batchList) admit() (admitted []*batch, refusal error) {
	admitted = make([]*batch, 0, len(list.shared))
	for i := range list.shared {
		b := &list.shared[i]
		if err := b.hold.Take(batchBytes, 0); err != nil {
			b.decline(err)
			refusal = err
		} else {
			admitted = append(admitted, b)
		}
	}
	return admitted, refusal
}

// takeLines moves the memory of the lines of a batch from the request to its user and its machine.
func (b *batch) takeLines() error {
	b.hold.ChargeToMachine(cmp.Or(b.machine.Name, core.DefaultMachine))
	b.results = b.hold.Sibling()
	size := b.head.size
	for i := range b.lines {
		size += b.lines[i].size
	}
	n := (1+len(b.lines))*lineBytes + (1+callCopies)*size + len(b.head.client.Key().Token)
	request := &b.list.hold
	before := request.Bytes()
	request.Set(max(before-n, 0))
	if err := b.hold.Take(n, size); err != nil {
		request.Set(before)
		return err
	}
	b.takenBytes = n
	return nil
}

// chargeWaiting stops charging the users whose calls are all answered. Their lines remain in
// memory, and count with the rest of the request for the first user who still waits.
func (list *batchList) chargeWaiting() {
	waiting := map[string]bool{}
	for i := range list.shared {
		if b := &list.shared[i]; b.answered < len(b.lines) {
			if len(waiting) == 0 {
				_ = list.hold.ChargeTo(b.head.client) // only further bytes are refused
			}
			waiting[b.owner()] = true
		}
	}
	for i := range list.shared {
		if b := &list.shared[i]; b.answered == len(b.lines) && !waiting[b.owner()] {
			b.hold.Set(b.unsentBytes)
			list.hold.Set(list.hold.Bytes() + b.takenBytes)
			b.takenBytes = 0
		}
	}
}

// owner returns a name that is equal for the batches that have one share of the budget.
func (b *batch) owner() string {
	token := b.head.client.Key().Token
	if owners, ok := b.server.node.Guard.(core.TokenOwners); ok {
		return cmp.Or(owners.OwnerOf(token), token)
	}
	return token
}
