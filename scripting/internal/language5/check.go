package language5

import "github.com/tidelock-raft/tidelock/scripting/internal/bundle"

// Warnings implements script.Interpreter. New scripts are judged by the newest version of the
// language.
func (s *interpreter) Warnings() []*bundle.ScriptError { return nil }
