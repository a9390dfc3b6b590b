package core

// holdStep is the unit in which a Hold counts. The first is free, so that the usual request never
// touches the Budget, and is served however full the Budget is.
const holdStep = 4 << 10

// Hold is the part of a Budget that one request, connection or stream holds. Its owner calls Take
// before it allocates memory, and Release when it is done. Calls must not overlap. A Hold without a
// Budget counts nothing and refuses nothing.
//
// How far the budget may be filled depends on what the memory is for, so that large requests and
// replies do not keep small ones out:
//
//	                            Take     Overdraw
//	size >  SmallBytes          limit    5/4·limit
//	size ≤  SmallBytes      5/4·limit    6/4·limit
//
// A Hold may exceed these while all other Holds have at most 1/4·limit. Otherwise a request that
// needs more than the limit would be refused forever. Overdraw may also exceed the limit by one
// reply with its result, so that large requests and the replies to queries cannot keep it out.
//
// Users share 6/8·limit as ExceedsShare says, and 7/8·limit for Overdraw. One user can thus neither
// keep large requests from beginning, nor make the budget short.
//
// Once clients have used a machine other than the default, machines share 7/8·limit in the same
// way, 1/8 more for small sizes, and 2/8 more for Overdraw. That is more than one user gets, so
// such a user leaves room for the others on the machine.
type Hold struct {
	Budget *Budget
	bytes  int
	user   *Credentials // nil: anonymous

	machine string // empty: it counts for none
}

// maxCopies is how often a request may be in memory at once, in all its forms.
const maxCopies = 8

// ChargeTo counts what is held, now and later, in the share of the user with these credentials. Nil
// stands for an anonymous client, which has no share. The error is that of Take if the user then
// exceeds the share; the bytes count in any case.
func (h *Hold) ChargeTo(user *Credentials) error {
	n, former := counted(h.bytes), h.user
	h.user = user
	if n == 0 || h.Budget == nil {
		return nil
	}
	if former != nil {
		h.Budget.charge(former, -n)
	}
	if user == nil {
		return nil
	}
	b := h.Budget
	if own := b.charge(user, n); own > int64(n) && ExceedsShare(own, b.Used(), b.limit/8*6) {
		return b.overShare
	}
	return nil
}

// ChargeToMachine counts what is held, now and later, in the share of a machine. The empty name
// stands for none. Only further bytes are refused.
func (h *Hold) ChargeToMachine(name string) {
	if b := h.Budget; b != nil && name != h.machine {
		if name != "" && name != DefaultMachine && !b.hasMachines.Load() {
			b.hasMachines.Store(true)
		}
		if n := counted(h.bytes); n > 0 {
			b.chargeMachine(h.machine, -n)
			b.chargeMachine(name, n)
		}
	}
	h.machine = name
}

// Sibling returns an empty Hold with the same budget, user and machine.
func (h *Hold) Sibling() Hold { return Hold{Budget: h.Budget, user: h.user, machine: h.machine} }

// Take counts n more bytes for a request or reply of the given size. If there is no room, it counts
// nothing and returns an ErrBusy that names the limit.
func (h *Hold) Take(n, size int) error { return h.take(n, size, 8) }

// Buffer is Take for a request that has not fully arrived. A large one may start up to 6/8·limit
// and grow up to 7/8·limit. Otherwise new requests would take the memory that earlier ones need to
// be completed and decoded, and under overload none would finish.
func (h *Hold) Buffer(n, size int) error {
	switch {
	case size <= SmallBytes:
		return h.Take(n, size)
	case h.bytes <= SmallBytes:
		return h.take(n, size, 6)
	}
	return h.take(n, size, 7)
}

// Overdraw is Take for the reply to a request that was carried out, which is refused last. The
// caller must not pass the error on: to a client, ErrBusy means that nothing was carried out.
func (h *Hold) Overdraw(n, size int) error { return h.take(n, size, 10) }

func (h *Hold) take(n, size int, eighths int64) error {
	if own := counted(h.bytes + n); own > counted(h.bytes) && h.Budget != nil {
		more := own - counted(h.bytes)
		if h.user != nil && !h.takeShare(more, max(n, size), eighths) {
			return h.Budget.overShare
		}
		var spare int64 // the result, and what it is converted into
		if eighths > 8 {
			spare = int64(size + min(own, 2*size))
		}
		if !h.takeMachineShare(more, max(n, size), eighths, spare) {
			h.charge(-more)
			return h.Budget.overMachineShare
		}
		if size <= SmallBytes {
			eighths += 2
		}
		if !h.Budget.tryTake(more, own, eighths, spare) {
			h.charge(-more)
			return h.Budget.Refusal()
		}
	}
	h.bytes += n
	return nil
}

// takeShare counts n more bytes for the user, if they fit the share or may be for the user's only
// request, which can have several holds.
func (h *Hold) takeShare(n, size int, eighths int64) bool {
	b, shared := h.Budget, h.Budget.limit/8*6
	if eighths > 8 {
		shared = b.limit / 8 * 7
	}
	own := b.charge(h.user, n)
	isOnly := h.isOnly(own, n, size)
	if !isOnly && ExceedsShare(own, b.Used()+int64(n), shared) {
		b.charge(h.user, -n)
		b.refusals.Add(1)
		return false
	}
	return true
}

// takeMachineShare counts n more bytes for the machine, and reports whether they fit its share.
func (h *Hold) takeMachineShare(n, size int, eighths, spare int64) bool {
	b := h.Budget
	own := b.chargeMachine(h.machine, n)
	if !b.hasMachines.Load() || h.isOnly(own, n, size) {
		return true
	}
	shared := 7 + max(eighths-8, 0)
	if size <= SmallBytes {
		shared++
	}
	if used := b.Used() + int64(n); ExceedsShare(own, used, b.limit/8*shared) &&
		ExceedsShare(own-spare, used-spare, b.limit/8*7) {
		b.refusals.Add(1)
		return false
	}
	return true
}

// isOnly reports whether own, which includes n more bytes for h, may be for one request of a size.
func (h *Hold) isOnly(own int64, n, size int) bool {
	return own <= 2*int64(size) || own == int64(counted(h.bytes)+n) && h.bytes/maxCopies <= size
}

// charge counts n more bytes for the user and the machine, or fewer.
func (h *Hold) charge(n int) {
	h.Budget.chargeMachine(h.machine, n)
	if h.user != nil {
		h.Budget.charge(h.user, n)
	}
}

// Set counts n bytes from now on, whether there is room or not. It is for memory that was freed,
// and for small amounts that exist already.
func (h *Hold) Set(n int) {
	if more := counted(n) - counted(h.bytes); more != 0 && h.Budget != nil {
		h.Budget.Add(more)
		h.charge(more)
	}
	h.bytes = n
}

// Bytes returns the bytes that are held.
func (h *Hold) Bytes() int { return h.bytes }

// Release frees all that is held. The Hold may be used again.
func (h *Hold) Release() { h.Set(0) }

// counted returns what a Hold of n bytes adds to its Budget.
func counted(n int) int { return max(n-1, 0) / holdStep * holdStep }
