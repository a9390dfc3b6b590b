package rules

import (
	"context"
	_ "embed" // for the script
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"reflect"
	"slices"
)

// DocumentsScript is the script for StartDocuments.
//
//go:embed documents.lua
var DocumentsScript string

// The rules of Documents, from docs/scripts/row-types.md and docs/scripts/data.md.
const (
	CheckedRowsSays = "A checked map takes each row that fits its class. A write that does not fit " +
		"fails, and changes nothing."
	KeptNullsSays = "A row keeps its nulls and empty objects, also when it is stored back. An " +
		"assignment to a field replaces its null."
)

// A document as it is stored, and after a visit. The verb is for its id.
const (
	extraFields     = `"extra":{"id":%q,"none":null,"empty":{},"inner":{"none":null},"list":[1,{}]}`
	storedDocument  = `{"status":"open","note":null,"phone":null,` + extraFields + `}`
	visitedDocument = `{"status":"open","note":null,"visited":true,` + extraFields + `}`
)

// misfits are the writes that the class forbids: a function, and its arguments after the id.
var misfits = [][]string{
	{"store", `{"status":"lost","extra":{}}`},
	{"store", `{"status":null,"extra":{}}`},
	{"store", `{"extra":{}}`},
	{"store", `{"status":"open","stauts":"paid","extra":{}}`},
	{"amend", `"status"`, `"lost"`},
	{"amend", `"note"`, `7`},
	{"amend", `"stauts"`, `"paid"`},
}

// Documents is the clients of a machine that keeps JSON documents as checked rows.
type Documents struct {
	*Workload
	rows, nulls *Judge
	stored      []document // guarded by Workload.mu
}

// document is a row whose first write was acknowledged.
type document struct {
	id    string
	forms []string // the formats of the values that it may have
}

// StartDocuments starts the clients. The judges get the rules CheckedRowsSays and KeptNullsSays.
func StartDocuments(c Config, t Truth, machine string, rows, nulls *Judge) *Documents {
	d := &Documents{Workload: newWorkload(c, t), rows: rows, nulls: nulls}
	d.setMachine(machine)
	d.startAll(d.keepStoring, d.keepStoring)
	return d
}

// Finish ends the clients, and reads all documents from a cluster without faults.
func (d *Documents) Finish() {
	d.Stop()
	c := d.newCaller(d.seeds)
	defer c.close()
	for _, one := range d.stored {
		d.nulls.Succeeds("last reads", insist(func() error { return d.check(c, one) }))
	}
}

// keepStoring stores new documents, tries to spoil and visits each, and reads an earlier one.
func (d *Documents) keepStoring(ctx context.Context, r *rand.Rand) {
	c := d.newCaller(r)
	defer c.close()
	for pause(ctx, r, callPause) {
		one := document{d.newID(), []string{storedDocument}}
		if d.write(c, "store", one.id, fmt.Sprintf(storedDocument, one.id)) != Done {
			continue
		}
		misfit := pick(r, misfits)
		args := append([]string{quoted(one.id)}, misfit[1:]...)
		call := d.send(c, Request{Function: misfit[0], Args: args})
		if call.Outcome == Done || call.Outcome == Refused {
			d.rows.Holds("rows that do not fit", call.Outcome == Refused, "%v; want a failure", call)
		}
		switch d.write(c, "visit", one.id) {
		case Done:
			one.forms = []string{visitedDocument}
		case Unknown:
			one.forms = append(one.forms, visitedDocument)
		}
		d.note(func(*History) {
			d.stored = append(d.stored, one)
			one = pick(r, d.stored)
		})
		_ = d.check(c, one) // a read may fail under faults
	}
}

// send makes a call by the entrance of the clients.
func (d *Documents) send(c *caller, r Request) Call {
	r.isExact = true
	return c.send(pick(c.r, d.entrances()), c.anywhere(), r)
}

// write calls a command that stores a row which fits.
func (d *Documents) write(c *caller, function, id string, args ...string) Outcome {
	call := d.send(c, Request{Function: function, Args: append([]string{quoted(id)}, args...)})
	if call.Outcome == Done || call.Outcome == Refused {
		d.rows.Holds("rows that fit", call.Outcome == Done, "%v, although the row fits", call)
	}
	return call.Outcome
}

// check reads a document and judges it. It returns an error if the read fails.
func (d *Documents) check(c *caller, one document) error {
	call := d.send(c, Request{Function: "show", IsQuery: true, Args: []string{quoted(one.id)}})
	if call.Outcome != Done {
		return errors.New(call.String())
	}
	isIt := func(form string) bool { return isSameJSON(call.Text, fmt.Sprintf(form, one.id)) }
	d.nulls.Holds("documents", slices.ContainsFunc(one.forms, isIt), "%v; want one of %s", call,
		one.forms)
	return nil
}

// isSameJSON reports whether two texts are JSON with the same value.
func isSameJSON(a, b string) bool {
	var first, second any
	return json.Unmarshal([]byte(a), &first) == nil && json.Unmarshal([]byte(b), &second) == nil &&
		reflect.DeepEqual(first, second)
}
