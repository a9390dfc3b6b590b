package bundle

import "strings"

// isInvalidToken reports whether a compiler has met a character that Lua does not know. The lexer
// of gopher-lua says so only in its text.
func isInvalidToken(e *ScriptError) bool { return strings.HasPrefix(e.Message, "Invalid token") }
