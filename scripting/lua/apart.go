package lua

import "fmt"

// apartTimes is how many times the limit of steps all uses of Apart in one call may take together.
const apartTimes = 50

// Apart runs work that the running call has not asked for. The work has limits of its own, as large
// as those of a call, and does not count as its usage. So that the call still ends, all such work
// in it may take apartTimes its limit of steps; what names the work in the error beyond that. The
// work must not call Apart.
func (f *Frame) Apart(what string, work func()) {
	vm := f.vm
	if vm.apart.Steps/apartTimes >= vm.limits.Steps {
		f.abort(fmt.Sprintf("%s took more than %d steps", what, apartTimes*vm.limits.Steps))
	}
	steps, reserve, memory := vm.steps, vm.reserve, vm.memory
	vm.aside = vm.Used()
	vm.fillLimits()
	defer func() { // also after an error, which pcall may catch
		used := vm.Used()
		vm.apart, vm.aside = Limits{vm.apart.Steps + used.Steps, vm.apart.Bytes + used.Bytes}, Limits{}
		vm.steps, vm.reserve, vm.memory = steps, reserve, memory
	}()
	work()
}

// left returns what is left of the limits, less all work of Apart. It never rises during a call.
func (vm *VM) left() Limits {
	return Limits{
		Steps: vm.steps + vm.reserve - vm.aside.Steps - vm.apart.Steps,
		Bytes: vm.memory - vm.aside.Bytes - vm.apart.Bytes,
	}
}
