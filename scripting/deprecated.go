package scripting

// NextUnscheduled calls Machine.NextUnscheduled.
//
// Deprecated: use the method.
func NextUnscheduled(m *Machine) (ms int64, ok bool) { return m.NextUnscheduled() }

// HasPublicCommands calls Machine.HasPublicCommands.
//
// Deprecated: use the method.
func HasPublicCommands(m *Machine) bool { return m.HasPublicCommands() }
