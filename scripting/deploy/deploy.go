// Package deploy has the answers of the calls that replace a script: a push, a rollback, their
// plans and trials, and the query for the running script. The machine writes them, and clients read
// them. scripting.Change makes the requests, and docs/scripts/change.md has the rules.
package deploy

import (
	"bytes"

	"github.com/vmihailenco/msgpack/v5"
	"github.com/vmihailenco/msgpack/v5/msgpcode"

	"github.com/tidelock-raft/tidelock/scripting/value/reserved"
)

// MaxInEntry is the most rows of a map that one entry converts or reverts. It is part of the
// language.
const MaxInEntry = 10_000

// Fields returns an answer as maps and lists, with the names of its JSON.
func Fields(answer any) (fields any, err error) {
	var encoded bytes.Buffer
	e := msgpack.NewEncoder(&encoded)
	e.SetCustomStructTag("json")
	if err = e.Encode(answer); err == nil {
		err = msgpack.Unmarshal(encoded.Bytes(), &fields)
	}
	return fields, err
}

// Installed is the answer to a push or a rollback.
type Installed struct {
	Name    string `json:"name"`
	Version int    `json:"version"`
	Hash    string `json:"hash"` // of the text, in hexadecimal
	Index   uint64 `json:"index"`

	// Migrations names those that the entry has applied or reversed, in that order.
	Migrations []string `json:"migrations,omitempty"`
	// Invariant is the outcome of the invariant: "holds", or a text that begins with "fails" or "is
	// not checked". Only a plan reports that it holds.
	Invariant string `json:"invariant,omitempty"`
}

// Report is the answer to a plan.
type Report struct {
	Installed
	From     int    `json:"from"`     // the version that runs
	Replaces string `json:"replaces"` // its hash

	// Steps and Memory are the most that one migrate or rollback has used.
	Steps  int64 `json:"steps"`
	Memory int64 `json:"memory"`

	// The number of rows in each collection. Hidden ones are kept, but the next script does not
	// declare them.
	Before Counts `json:"before"`
	After  Counts `json:"after"`
	Hidden Counts `json:"hidden"`

	// Writes is what the entry does to the rows, without the maps in Background.
	Writes reserved.Writes `json:"writes,omitempty"`
	// Background names the maps that are converted after the entry.
	Background []string `json:"background,omitempty"`
	// Final says why the push cannot be rolled back; empty: it can.
	Final string `json:"final,omitempty"`

	RoutesAdded   []string `json:"routes_added,omitempty"`
	RoutesRemoved []string `json:"routes_removed,omitempty"`
	// Checked names the checked maps whose rows all have their types, with spaces between them.
	Checked string `json:"checked,omitempty"`
}

// Counts has numbers of rows by the names of collections.
type Counts map[string]int64

// DecodeMsgpack also reads an empty array, which is how a machine encodes an empty map.
func (c *Counts) DecodeMsgpack(d *msgpack.Decoder) error {
	*c = Counts{}
	if code, err := d.PeekCode(); err != nil || code == msgpcode.FixedArrayLow {
		return d.Skip()
	}
	return d.Decode((*map[string]int64)(c))
}

// Trial is the answer for one page of a trial. A trial tries convert on the maps that the entry
// leaves to the background, and compares rows with their declared types. It does not run migrate.
type Trial struct {
	Replaces string `json:"replaces"`       // the hash of the running script
	Language uint32 `json:"language"`       // its version of the language
	Next     string `json:"next,omitempty"` // the cursor of the next page; empty: there is none

	Rows  int64 `json:"rows"`           // that this page has converted
	Total int64 `json:"total"`          // that all pages convert
	Read  int64 `json:"read,omitempty"` // Rows for both tasks; zero unless rows have types
	All   int64 `json:"all,omitempty"`  // Total for both tasks, likewise

	Writes  reserved.Writes `json:"writes,omitempty"` // of convert, in this page
	Misfits []Misfits       `json:"misfits,omitempty"`

	// Migrates: the entry runs functions of migrations, so it may correct the misfits.
	Migrates bool `json:"migrates,omitempty"`
	// NeedsInvariant: the change may break an invariant, so the client asks reserved.Invariant.
	NeedsInvariant bool `json:"invariant,omitempty"`
	// Waits names the maps whose conversion must end before the change. If it is not empty, the
	// trial has tried no row.
	Waits []string `json:"waits,omitempty"`

	Builds     int    `json:"builds"`             // the orders that must be built before the entry
	IsBuilding bool   `json:"building,omitempty"` // builds exist already
	Services   string `json:"services,omitempty"` // of the next script, with spaces between them
	Webhooks   string `json:"webhooks,omitempty"` // likewise
}

// Misfits are the rows of a collection that lack their declared type.
type Misfits struct {
	Collection string   `json:"collection"`
	IsChecked  bool     `json:"checked"`
	Count      int64    `json:"count"`
	First      []string `json:"first"` // describes up to three of them
}

// Warnings is the answer to reserved.Losses.
type Warnings struct {
	Warnings []string `json:"warnings"`        // timers and requests that the next script cannot run
	Notes    []string `json:"notes,omitempty"` // of the checker, about the two scripts and the rows
}

// Verdict is the answer to reserved.Invariant.
type Verdict struct {
	// Verdict is reserved.InvariantBreaks or reserved.InvariantUnchecked; empty: nothing speaks
	// against the change.
	Verdict string `json:"verdict,omitempty"`
	Why     string `json:"why"`
	Outcome string `json:"outcome,omitempty"` // as Installed.Invariant; empty: it has not ended
}

// Running is the answer to reserved.Script.
type Running struct {
	Kept
	Name    string `json:"name"`
	Source  string `json:"source"`
	History []Kept `json:"history"` // the one that a rollback returns to first

	Migrations []Migration `json:"migrations,omitempty"`
	Progress
}

// Kept is a script that a machine has installed.
type Kept struct {
	Version   int       `json:"version"`
	Hash      string    `json:"hash"`
	Index     uint64    `json:"index"`
	Language  uint32    `json:"language"`
	Libraries []Library `json:"libraries,omitempty"` // those that are not built in
}

// Library is a library that a script loads.
type Library struct {
	Name    string `json:"name"`
	Version int    `json:"version"`
	Hash    string `json:"hash"`
}

// Migration is an entry of a script's list of migrations.
type Migration struct {
	Name      string `json:"name"`
	ID        string `json:"id,omitempty"`    // empty with Since
	Since     int    `json:"since,omitempty"` // the version of 0.9 that brought it
	IsRetired bool   `json:"retired,omitempty"`
	IsOneWay  bool   `json:"one_way,omitempty"`
}

// Progress describes the work that runs in steps.
type Progress struct {
	Builds      []Build      `json:"builds,omitempty"`
	Conversions []Conversion `json:"conversions,omitempty"`
}

// Work says how far the steps have come in a map.
type Work struct {
	Collection string `json:"collection"`
	Rows       int64  `json:"rows"`
	Done       int64  `json:"done"`
}

// Build is an order that is sorted before a push or a rollback.
type Build struct {
	Work
	Order      string `json:"order"`
	Target     string `json:"target"` // the hash of the script that needs it
	IsComplete bool   `json:"complete"`
}

// Conversion is the conversion of a map.
type Conversion struct {
	Work
	Key     string `json:"key,omitempty"`     // the row at which it has stopped
	Failure string `json:"failure,omitempty"` // why; empty: it continues
}
