package importer

import (
	"testing"

	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
)

func TestCellsConvertByClassesAndAliases(t *testing.T) {
	t.Parallel()
	c := start(t, write(t, "trips.lua", `---@alias Id integer
---@class Stop
---@field km number

local trips, commands = state.map("trips"), {}

---@param id Id
---@param at tidelock.Time
---@param stop? Stop
function commands.add(id, at, stop) trips:set(id, { at = at, stop = stop }) end

return { name = "trips", version = 1, commands = commands }`))
	const good = "id,at,stop\n1,1970-01-01T00:00:01Z,\"{\"\"km\"\":2}\"\n2,5,\n"
	c.input = good + "3,5,\"{\"\"km\"\":\"\"far\"\"}\"\n"
	c.fails(exit.Failed, "line 4: stop.km must be number", "import", "-", "--command=add")
	c.input = good
	c.run(exit.OK, "import", "-", "--command=add")
	c.exports("trips", `{"key":1,"value":{"at":1000,"stop":{"km":2}}}`+"\n"+
		`{"key":2,"value":{"at":5}}`+"\n")
}
