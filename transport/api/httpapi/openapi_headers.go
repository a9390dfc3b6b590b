package httpapi

// withHistory adds the headers of history.go to every operation of some paths, and returns those.
// The request header is left to the description, so that generated functions keep their parameters.
func withHistory(paths object) object {
	headers := object{}
	for name := range historyHeaders() {
		headers[name] = object{"$ref": "#/components/headers/" + name}
	}
	for _, item := range paths {
		for _, operation := range item.(object) {
			for _, response := range operation.(object)["responses"].(object) {
				response.(object)["headers"] = headers
			}
		}
	}
	return paths
}

// historyHeaders describes the headers that stateHistory sets.
func historyHeaders() object {
	id := object{"type": "string", "pattern": "^[0-9a-f]{16}$"}
	return object{
		"Raft-History": object{"schema": id, "description": "The history of the cluster; zeros until " +
			"it is known. A request that has this header with another value gets 421 other_history."},
		"Raft-Earlier": object{"schema": id,
			"description": "The history before that of Raft-Continues, if it is known."},
		"Raft-Continues": object{"schema": id,
			"description": "After a restore or a recovery, the history before."},
	}
}
