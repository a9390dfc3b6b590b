package tidy

// largeTypes are the types with more than maxMethods methods. A count may only fall, and no type
// may be added; see checkMethods.
var largeTypes = []struct {
	path, name string
	methods    int
}{
	{"cli/dev", "shell", 60},
	{"cli/internal/lab/chaos", "nemesis", 41},
	{"cli/internal/lab/rules", "Workload", 56},
	{"cli/internal/lab/whole", "World", 56},
	{"core/directory", "Directory", 45},
	{"core/engine", "Engine", 49},
	{"core/engine", "group", 118},
	{"core/node", "Handler", 73},
	{"core/raft", "Raft", 184},
	{"core/session", "Machine", 47},
	{"plugins/internal/reconcile", "Reconciler", 49},
	{"plugins/server/internal/guard", "Guard", 63},
	{"plugins/server/internal/relay", "Relay", 47},
	{"plugins/sim", "World", 68},
	{"plugins/sim/internal/machinesim", "world", 56},
	{"scripting", "Machine", 104},
	{"scripting", "view", 47},
	{"scripting/internal/effects", "Store", 70},
	{"scripting/internal/language", "interpreter", 196},
	{"scripting/internal/language5", "interpreter", 55},
	{"scripting/internal/script", "Script", 51},
	{"scripting/lua", "Frame", 89},
	{"scripting/lua", "compiler", 57},
	{"scripting/sandbox", "VM", 55},
	{"scripting/state", "Space", 75},
	{"transport/api/diagnose", "View", 107},
	{"transport/api/httpapi", "exchange", 61},
	{"transport/api/native", "conn", 48},
	{"transport/api/redisapi", "conn", 158},
	{"transport/client", "Client", 77},
}
