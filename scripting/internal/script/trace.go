package script

// Tracer is told what the calls of a traced interpreter do. It must not call the script.
type Tracer interface {
	// Begin is called before a built-in function that reads or changes something outside the call. If
	// it returns false, the step is not formatted, and neither Describe nor End is called.
	Begin() bool
	// Describe follows Begin.
	Describe(Step)
	// End is called if that function has returned, with its results as text.
	End(results []string)
	// Caught is called when pcall has caught an error, before it rolls back to a result of
	// Script.Mark.
	Caught(mark int, message string)
	// Failed is called when an error has ended a call, with the functions that were running.
	Failed(traceback []string)
}

// Step is a call of a built-in function. Its strings are copies.
type Step struct {
	Place     string // file:line
	Verb      string // the name of the function or the method
	On        string // the collection or the service of a method
	Owner     string // for a map within a row, the key of that row in package state
	Arguments []string
}
