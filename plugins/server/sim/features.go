package sim

// feature is a feature of machines or clients whose use a checker has judged.
type feature uint8

const (
	featureLanguage5  feature = iota // a world began in this version of the language
	featureLanguage6                 // likewise
	featureLanguage7                 // likewise
	featureLanguage8                 // likewise
	featureLanguage9                 // likewise
	featureLanguage10                // likewise
	featureLanguage11                // likewise
	featureLanguage12                // likewise
	featureLanguage13                // likewise
	featureValue                     // a state.value was written
	featureOrdered                   // the orders by value and by field differed from that by key
	featureScanned                   // a scan took several steps
	featureExpired                   // a row expired, with the rows that it owned
	featureOwned                     // a query read the last change of a row and the map within it
	featureRenamed                   // a row moved, with the rows that it owned
	featureUser                      // a command was applied for a user
	featureForbidden                 // allow refused a command
	featureKeyed                     // a command with a key was applied
	featureRemembered                // a key was answered with its recorded result
	featurePushed                    // a push replaced the script
	featureUpgraded                  // the same script continued in a newer version of the language
	featureRolledBack                // a rollback replaced the script
	featureDowngraded                // a rollback returned to an older version of the language

	// The features of machines/timers.lua.
	featureHeldCancelled   // the script cancelled a held timer
	featureHeldPushed      // a held timer ran after a change of the script
	featureHeldInOlder     // a machine that holds timers returned to a language that does not
	featureHeldRunReplaced // a failed run of a schedule replaced an older one
	featureRetriesUsed     // the last retry of a timer failed

	// The features of machines/application.lua; see also stepsCounter.
	featureAnswered        // the script got the answer to a call
	featureTimedOut        // the script got a timeout
	featureSentByTwo       // two hosts sent the same call
	featureLateAnswer      // an answer found no call
	featureRetried         // the operator retried a held call
	featureResumed         // the operator resumed the calls of another history
	featureDuplicate       // duplicates kept a script from taking over
	featureUnconvertible   // a call read a row that cannot be converted
	featureLaterForm       // a script read a row that a later version had converted
	featureCancelled       // a build that was half done was cancelled
	featureTagged          // an index over a list was read by pages with through
	featureMigrated        // a push applied migrations to rows within its entry
	featureMigratedInSteps // a push left the rows to a conversion
	featureReversed        // a rollback reverted rows
	featureMovedInBuild
	featureMovedInConversion
	featurePushedInBuild
	featurePushedInConversion
	featureRolledBackInBuild
	featureRolledBackInConversion
	featureRestoredInBuild
	featureRestoredInConversion
	features = iota
)

var featureNames = [features]string{
	"language 5", "language 6", "language 7", "language 8", "language 9", "language 10",
	"language 11", "language 12", "language 13", "value written", "orders by value and field",
	"scan in steps", "row expired", "changes and map within a row", "row renamed",
	"command of a user", "forbidden by allow", "command with a key", "result of a key repeated",
	"script pushed", "language upgraded", "script rolled back", "language rolled back",
	"held timer cancelled", "held timer run after a push", "timers held in language 7",
	"held run replaced", "retries used up",
	"call answered", "call timed out", "call sent by two hosts", "answer without a call",
	"held call retried",
	"calls resumed", "push refused for duplicates", "row not convertible", "row of a later form",
	"build cancelled", "index over a list read",
	"migration applied", "migration applied in steps", "migration reversed",
	"row renamed in a build", "row renamed in a conversion", "push in a build",
	"push in a conversion", "rollback in a build", "rollback in a conversion",
	"snapshot restored in a build", "snapshot restored in a conversion",
}

func (w *World) countFeature(f feature) { w.Coverage.features[f]++ }
