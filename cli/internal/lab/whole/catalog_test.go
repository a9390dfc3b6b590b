package whole_test

import (
	"slices"

	"github.com/tidelock-raft/tidelock/cli/internal/lab/advice"
	"github.com/tidelock-raft/tidelock/cli/internal/lab/faults"
	"github.com/tidelock-raft/tidelock/cli/internal/lab/loads"
	"github.com/tidelock-raft/tidelock/cli/internal/lab/setups"
	"github.com/tidelock-raft/tidelock/cli/internal/lab/whole"
)

// catalog returns new parts for one seed.
func catalog() []whole.Part {
	return slices.Concat(setups.Parts(), loads.Parts(), faults.Parts(), advice.Parts())
}

// presets are names for lists of parts in -whole.only. A part with a question mark is drawn by its
// odds, and the others always.
var presets = map[string]string{
	"common": "crashes,hangs,cuts,delays,gateway",

	"whole": "apis,common,clocks,restarts,lost-disks,replacements,restores,access?," +
		"scheduled-backups?,broken-backups?",

	"space": "fill?,fill-kv?,crashes,replacements?",

	"memory": "fill?,fill-kv?,small-memory,crashes",

	"outside-calls": "named,machine-restores,machine-recoveries?,common,moves?,scheduled-backups?",
	"providers":     "deliveries,common,moves?,full-disks?",
	"locks":         "tasks,common",
	"statistics":    "functions,common",
	"random":        "secrets,common",
	"timetable":     "schedules,crashes,cuts,restarts?,moves?",

	"whole-settings":      "settings,common",
	"whole-upgrade":       "upgrade,settings,common",
	"whole-backups":       "restore-all,common,access?,scheduled-backups?",
	"whole-undo":          "undos,crashes,cuts,hangs,restarts,delays?,access?,pebble?",
	"whole-timezones":     "timezones,common",
	"whole-libraries":     "libraries,crashes,cuts",
	"whole-library-moves": "library-moves,crashes,cuts",

	"operated": "writes,moves,members,machines,scripts?,users?,zones,partial-service,older-copies," +
		"small-disks?,crashes,cuts,delays?",
	"rot": "writes,damaged-files,older-copies,machines?,one-replica?,pebble?,bbolt?",

	"greedy": "greedy-user?,greedy-shrunk?,crashes,cuts",
	"web":    "browsers,common,restarts,replacements?",

	"episodes": "discovery,writes,empty-volumes,init-again,twins,addresses,addresses-empty,joins," +
		"exchanges,healing,names,strangers,resizes,shared-tls?,zones?,access?",

	"advised": "data-losses,mistakes,outages,crashes,cuts,tls?,learner?,access?,clocks?,full-disks?," +
		"webhook-mistakes?",
}
