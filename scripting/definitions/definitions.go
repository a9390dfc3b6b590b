// Package definitions (not meant for users) describes the functions that scripts and their tests
// can call, in the format of the Lua language server. tidelock.lua is the source both of what
// tidelock new writes for editors and of the reference docs/reference/functions.md.
//
// Typed reads the types of a script's own functions, for tidelock types.
package definitions

import _ "embed" // for the two files

//go:generate go test . -run TestReferenceIsGenerated -rewrite

//go:embed tidelock.lua
var source string

//go:embed luarc.json
var settings string

// Lua returns the definitions, a file that begins with ---@meta.
func Lua() string { return source }

// Settings returns a .luarc.json for a directory that has the definitions in .tidelock.
func Settings() string { return settings }
