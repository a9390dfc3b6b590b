package scripting

import "github.com/tidelock-raft/tidelock/scripting/internal/script"

// Output is a line that a script has printed, or the traceback of an error in it.
type Output = script.Output

// Printer receives the output of a script.
type Printer = script.Printer

// UsePrinter sends the output of the script to p: that of every command that this machine applies,
// in a replay too. It changes no result and no price. UsePrinter is called before the machine is
// used.
func (m *Machine) UsePrinter(p Printer) {
	m.installed.Load().Printer, m.writer.Printer = p, p
}
