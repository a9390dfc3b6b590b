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
}
