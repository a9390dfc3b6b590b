package calls

// subjectRegistry passes a column of the table in package scripting to package gomachine, so that
// neither has to export it.
var subjectRegistry = map[string]string{}

// RegisterSubject records the feature of Lua machines that a reserved call is about, such as
// "timers". Package scripting calls it during initialization.
func RegisterSubject(name, subject string) { subjectRegistry[name] = subject }

// Subject returns what RegisterSubject has recorded for a name.
func Subject(name string) (subject string, ok bool) {
	subject, ok = subjectRegistry[name]
	return subject, ok
}
