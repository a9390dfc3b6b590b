package try

import (
	"bytes"
	"compress/gzip"
	"encoding/json"
	"flag"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"os/exec"
	"regexp"
	"strconv"
	"strings"
	"testing"
)

const (
	documentsScript = "testdata/documents.lua"
	documentsRecord = "testdata/documents.jsonl.gz"
	documents       = 60
)

var record = flag.String("record", "", "the program tidelock of 0.6, to write "+documentsRecord)

// randomObject returns an object with nulls, empty tables and lists at several depths.
func randomObject(r *rand.Rand, depth int) map[string]any {
	object := map[string]any{}
	for range r.IntN(7 - 2*depth) {
		object[string(rune('a'+r.IntN(10)))] = randomValue(r, depth+1)
	}
	return object
}

func randomValue(r *rand.Rand, depth int) any {
	switch n := r.IntN(9); {
	case n < 2 && depth < 4:
		return randomObject(r, depth)
	case n < 3 && depth < 4:
		list := []any{}
		for range r.IntN(4) {
			list = append(list, randomValue(r, depth+1))
		}
		return list
	}
	return []any{nil, nil, nil, true, false, 0, 1.5, "", "text"}[r.IntN(9)]
}

// documentCall is a line for tidelock run.
type documentCall struct {
	line string

	// A function without json.with_nulls rewrites a row that has nulls, or has done so. If like is
	// not zero, the call must answer as the one does that is so many lines later.
	isCorrected bool
	like        int
}

// documentCalls stores each document in every way, and reads and rewrites it in every way.
func documentCalls() (calls []documentCall) {
	add := func(format string, args ...any) {
		calls = append(calls, documentCall{line: fmt.Sprintf(format, args...)})
	}
	read := func() {
		for _, call := range []string{`get%s","k"`, `look%s","k"`, `all%s"`} {
			add(`{"query":["`+call+`]}`, "")
			add(`{"query":["`+call+`]}`, "_n")
		}
	}
	r := rand.New(rand.NewPCG(10, 11))
	for range documents {
		doc, _ := json.Marshal(randomObject(r, 0)) // these values all have a form in JSON
		changes, _ := json.Marshal(randomObject(r, 0))
		text, _ := json.Marshal(string(doc))
		for _, n := range []string{"", "_n"} {
			add(`{"query":["echo%s",%s]}`, n, doc)
			for _, store := range []string{`parse%s","k",` + string(text), `unpack%s","k",` + string(doc)} {
				add(`["`+store+`]`, n)
				add(`{"query":["get_n","k"]}`)
			}
			for _, m := range []string{"", "_n"} {
				add(`["put%s","k",%s]`, n, doc)
				add(`["copy%s","k"]`, m)
				add(`["tell%s","k"]`, m)
				read()
				add(`["drop%s","k"]`, m)
				add(`["clear"]`)
			}
			add(`["put","k",%s]`, doc)
			add(`["touch%s","k"]`, n)
			add(`["patch%s","k",%s]`, n, changes)
			read()
		}
		for _, n := range []string{"", "_n"} {
			add(`["put_n","k",%s]`, doc)
			add(`["touch%s","k"]`, n)
			add(`{"query":["get_n","k"]}`)
			if last := len(calls) - 1; n == "" {
				calls[last-1].isCorrected, calls[last].isCorrected, calls[last].like = true, true, 3
			}
		}
		add(`["patch_n","k",%s]`, changes)
		read()
		add(`["clear"]`)
	}
	return calls
}

// recordedDocuments returns the lines that release 0.6 has printed for an input.
func recordedDocuments(t *testing.T, input string) []string {
	if *record != "" {
		run := exec.Command(*record, "run", documentsScript)
		run.Stdin = strings.NewReader(input)
		out, err := run.Output()
		var packed bytes.Buffer
		w, _ := gzip.NewWriterLevel(&packed, gzip.BestCompression) // the level is valid
		_, _ = w.Write(out)                                        // a Buffer takes all
		if err != nil || w.Close() != nil || os.WriteFile(documentsRecord, packed.Bytes(), 0o644) != nil {
			t.Fatalf("record: %v", err)
		}
	}
	packed, err := os.ReadFile(documentsRecord)
	if err != nil {
		t.Fatal(err)
	}
	r, err := gzip.NewReader(bytes.NewReader(packed))
	if err != nil {
		t.Fatal(err)
	}
	text, err := io.ReadAll(r)
	if err != nil {
		t.Fatal(err)
	}
	return strings.Split(string(text), "\n")
}

var digestField = regexp.MustCompile(`"digest":"(\w+)"`)

// withoutScript subtracts from the digest in a line that of the first line, which has no rows. A
// digest is a sum, in which the part of the script depends on the version of the language.
func withoutScript(line, first string) string {
	of := func(line string) uint64 {
		n, _ := strconv.ParseUint(digestField.FindStringSubmatch(line)[1], 16, 64) // run prints hex
		return n
	}
	return digestField.ReplaceAllString(line, fmt.Sprintf(`"digest":"%016x"`, of(line)-of(first)))
}

// TestDocumentsAreAsInRelease6 compares results, events, prices and digests. Version 11 of the
// language may differ only where a rewritten row keeps its nulls, as with json.with_nulls.
func TestDocumentsAreAsInRelease6(t *testing.T) {
	calls, input := documentCalls(), strings.Builder{}
	for _, c := range calls {
		input.WriteString(c.line + "\n")
	}
	recorded := recordedDocuments(t, input.String())
	for _, language := range []string{"10", "11"} {
		_, out, errOut := runLine(t, input.String(), documentsScript, "--language", language)
		got, corrected := strings.Split(out, "\n"), 0
		if len(got) != len(recorded) || len(got) != len(calls)+1 || strings.Contains(out, `"error"`) {
			t.Fatalf("got %d lines for %d calls, want %d and no error: %s", len(got), len(calls),
				len(recorded), errOut)
		}
		for i, c := range calls {
			got, want := withoutScript(got[i], got[0]), withoutScript(recorded[i], recorded[0])
			if c.isCorrected && language == "11" {
				got = cost.ReplaceAllString(got, "")
				want = cost.ReplaceAllString(recorded[i+c.like], "")
				if got != cost.ReplaceAllString(recorded[i], "") {
					corrected++
				}
			}
			if got != want {
				t.Fatalf("language %s, line %d, %s:\ngot  %s\nwant %s", language, i+1, c.line, got, want)
			}
		}
		t.Logf("language %s: %d calls, %d results corrected", language, len(calls), corrected)
		if language == "11" && corrected < documents/3 {
			t.Errorf("only %d of %d documents have nulls to keep", corrected, documents)
		}
	}
}
