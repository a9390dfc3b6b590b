package core

// LoggedProblem is a line of a node's log that may say why the node does not serve.
type LoggedProblem struct {
	Text    string `json:"text"`              // the message and the error
	Machine string `json:"machine,omitempty"` // empty: the node, or DefaultMachine
	Peer    NodeID `json:"peer,omitempty"`    // the other node that the line is about
	AgoMS   int64  `json:"ago_ms"`

	// Part names a part of the node that does not work now, such as "script". Empty: the line reports
	// an event, whose effect may be over.
	Part    string `json:"part,omitempty"`
	Warning bool   `json:"warning,omitempty"` // the line is no error

	// Code is set for a line that a program acts on. It is the attribute ProblemCodeKey of the line.
	Code string `json:"code,omitempty"`
}

const (
	// ProblemCodeKey is the attribute of a log line that sets LoggedProblem.Code.
	ProblemCodeKey = "problem_code"
	// ProblemArchiveIncomplete is the LoggedProblem.Code of a node that deletes a replica of a dropped
	// machine whose last writes the archive is not known to have.
	ProblemArchiveIncomplete = "archive_incomplete"
)
