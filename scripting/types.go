package scripting

import "github.com/tidelock-raft/tidelock/scripting/internal/comments"

// TypesDirective is the line with which a script asks for arguments to be checked against the types
// in its comments. Machine.Admit checks commands; Apply does not, so comments have no effect on a
// log. Queries are checked when they are answered.
const TypesDirective = comments.Directive
