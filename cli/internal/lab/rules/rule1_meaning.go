package rules

import (
	"context"
	"math/rand/v2"
	"slices"
)

func meaningRule() rule {
	return rule{
		name: "1 meaning", says: "A request means what its sender wrote.",
		clients: []client{(*Workload).keepAsking}, check: checkMeaning,
	}
}

// notes are arguments with what the script has to get, by every protocol that can send them.
var notes = []struct {
	text    string
	meaning string     // empty: it has to be refused
	only    []Entrance // nil: all
}{
	{text: `"7"`, meaning: "string:7"},
	{text: `7.5`, meaning: "number:7.5"},
	{text: `true`, meaning: "boolean:true"},
	{text: `"a\u00e9 b"`, meaning: "string:aé b"},
	{text: `[1,"x",{"k":false}]`, meaning: "{1=number:1 2=string:x 3={k=boolean:false}}"},
	{text: `{"@map":[[7,"x"]]}`, meaning: "{7=string:x}"},
	{text: `{"@bytes":"YWJj"}`, meaning: "string:abc"},
	{text: `{"@@type":1}`, meaning: "{@type=number:1}"},
	{text: `{"k":1,"k":2}`},
	{text: `"\ud800"`},
	{text: `[9007199254740993]`},
	{text: `{"k":`, meaning: `string:{"k":`, only: []Entrance{Native, Redis}},
	{text: `007`, meaning: "string:007", only: []Entrance{Native, Redis}},
}

// brokenOptions are parts of a URL that cannot be taken whole.
var brokenOptions = []string{"@timeout=1s;@read=stale", "@timeout=%zz", "@timeuot=1s", "id=other"}

// keepAsking sends requests that could be misunderstood. Rule 5 pushes the scripts that reverse the
// parameters.
func (w *Workload) keepAsking(ctx context.Context, r *rand.Rand) {
	c := w.newCaller(r)
	defer c.close()
	for pause(ctx, r, callPause) {
		switch via, note := pick(r, protocols), pick(r, notes); {
		case r.IntN(3) == 0:
			c.callByNames(c.anywhere())
		case r.IntN(10) == 0:
			request := w.write("0")
			request.Options, request.Want.Refusal = pick(r, brokenOptions), true
			c.call(HTTP, c.anywhere(), request)
		case note.only == nil || slices.Contains(note.only, via):
			request := w.write(note.text)
			request.Want = Want{Meaning: note.meaning, Refusal: note.meaning == ""}
			c.call(via, c.anywhere(), request)
		}
	}
}

// callByNames calls a command or a query whose parameters differ in order between the versions.
func (c *caller) callByNames(at Node) {
	id := c.w.newID()
	request := Request{
		Function: "pay", ID: id, Want: Want{Meaning: "ann pays bob"},
		Names: []string{"from", "id", "to"}, Args: []string{`"ann"`, quoted(id), `"bob"`},
	}
	if c.r.IntN(3) == 0 {
		request.Function, request.ID = "quote", ""
		request.IsQuery, request.IsStale = true, c.r.IntN(2) == 0
	}
	c.call(pick(c.r, []Entrance{HTTP, Batch}), at, request)
}

func checkMeaning(h *History, v *Verdict) {
	for _, c := range h.Calls {
		if (c.Via == HTTP || c.Via == Batch) && c.Outcome != Unknown {
			v.judge("answers not cached", !c.MayCache, c.End, "the answer may be cached: %v", c)
		}
		kind, got := "values", c.Text
		if c.Names != nil {
			kind = "calls by names"
		}
		if c.ID != "" {
			got = c.Record.Meaning
		}
		switch {
		case c.Want.Refusal:
			v.judge("requests without a meaning", c.Outcome != Done, c.End,
				"%v, with options %q; want a refusal", c, c.Options)
		case c.Want.Meaning != "" && (c.Outcome == Done || c.Outcome == Refused):
			v.judge(kind, got == c.Want.Meaning && c.Record.ID == c.ID, c.End, "%v; want %q", c,
				c.Want.Meaning)
		}
	}
}
