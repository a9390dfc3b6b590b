package language

import "github.com/tidelock-raft/tidelock/scripting/lua"

// migration has the functions of a script.Migration. Those that it lacks are nil.
type migration struct {
	migrate, rollback lua.Value
	convert, revert   map[int]lua.Value // by the number of a map
}
