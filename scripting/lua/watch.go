package lua

// WatchSteps is the number of steps between two calls of the function passed to Watch.
const WatchSteps = 4096

// Watch makes each call from the next on ask isAbandoned after every WatchSteps steps. If that
// returns true, the call ends as if it had exceeded a limit. Otherwise results and usage are those
// of a VM that is not watched. A VM whose results are replicated must not be watched.
//
// The VM hands out the steps of a call in portions, so only the path that handles their end has
// more to do.
func (vm *VM) Watch(isAbandoned func() bool) { vm.isAbandoned = isAbandoned }

// overdraw is called when the steps or the memory are negative. It ends the call unless only a
// portion of its steps has ended.
func (f *Frame) overdraw() {
	if f.vm.isCountDue() && f.used == 0 && f.vm.memory >= 0 { // no host function is running in f
		f.countHeld()
	}
	if !f.vm.refill() {
		f.exhaust()
	}
}

// refill takes the next portion of steps from the reserve, and reports whether the call may
// continue.
func (vm *VM) refill() bool {
	left := vm.steps + vm.reserve
	if left < 0 || vm.memory < 0 {
		return false
	}
	if vm.isAbandoned() {
		if vm.exceeded == "" {
			vm.exceeded = "the call was abandoned"
		}
		return false
	}
	vm.steps = min(left, WatchSteps)
	if vm.isCountDue() {
		vm.steps = 0 // so that the next step of the script overdraws
	}
	vm.reserve = left - vm.steps
	return true
}
