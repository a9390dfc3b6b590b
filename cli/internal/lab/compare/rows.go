package main

import (
	_ "embed" // the scripts
	"errors"
	"flag"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/lab/testcluster"
)

var (
	//go:embed shop/rows.lua
	rowsScript []byte
	//go:embed shop/rows_tarantool.lua
	tarantoolRowsScript []byte

	rowsPart = testcluster.Section("rows")

	valuePattern       = regexp.MustCompile(`"value": ?(\d+)`)
	collectionsPattern = regexp.MustCompile(`\ngo_gc_duration_seconds_count (\d+)`)
	grownPattern       = regexp.MustCompile(`grown: (\d+)`)
	releasePattern     = regexp.MustCompile(`\d+\.\d+`)
)

const (
	rowsPerWrite = 1000
	pagesPerLook = 50               // between two looks at the number of garbage collections
	restartTime  = 10 * time.Minute // a node may have to replay all inserts
)

// filled is what a node has needed for its rows.
type filled struct {
	bytes                     float64 // resident, for each row
	filling, longest, restart time.Duration
}

// compareRows is `compare rows`.
func compareRows(f *flag.FlagSet, words []string) error {
	const kinds = "a commit, or a directory with the program tidelock"
	before := f.String("before", "", kinds+"; none")
	after := f.String("after", "", kinds+"; the working tree")
	rows := f.Int("rows", 10_000_000, "number of rows")
	parent := f.String("dir", "", "where programs and data go and are removed; a temporary directory")
	docs := f.String("docs", "", "file whose part between markers is written; none")
	if err := f.Parse(words); err != nil {
		return err
	}
	if *rows < 1 {
		return errors.New("-rows must be positive")
	}
	names := []string{*after}
	if *before != "" {
		names = append(names, *before)
	}
	text := "\n| release | resident bytes a row | filling | longest write | restart |\n" +
		"|---|---|---|---|---|\n"
	for _, name := range names {
		err := inTemporary(*parent, func(dir string) error {
			line, err := rowsLine(name, dir, *rows)
			text += line
			return err
		})
		if err != nil {
			return err
		}
	}
	text += fmt.Sprintf("\n%s. One run each, with %s rows.\n", measuredIn(*parent),
		thousands(float64(*rows)))
	if _, err := fmt.Print(text); err != nil || *docs == "" {
		return err
	}
	return rowsPart.Replace(*docs, text)
}

// rowsLine measures the version of a name, and returns its line of the table.
func rowsLine(name, dir string, rows int) (string, error) {
	v, err := findVersion(name, filepath.Join(dir, "version"))
	if err == nil {
		err = v.provide("tidelock")
	}
	if err != nil {
		return "", err
	}
	release, err := output(exec.Command(v.path("tidelock"), "--version"))
	if err != nil {
		return "", err
	}
	r, err := fillNode(v.path("tidelock"), dir, rows, true)
	if err != nil {
		return "", fmt.Errorf("%s: %w", v.name, err)
	}
	return fmt.Sprintf("| %s | %.0f | %.1f s | %d ms | %.1f s |\n", releasePattern.Find(release),
		r.bytes, r.filling.Seconds(), r.longest.Milliseconds(), r.restart.Seconds()), nil
}

// fillNode gives a new node its rows. withRestart also kills it, and starts it again.
func fillNode(program, dir string, rows int, withRestart bool) (r filled, err error) {
	addresses, err := freeAddresses(2)
	script := filepath.Join(dir, "rows.lua")
	if err := errors.Join(err, os.WriteFile(script, rowsScript, 0o600)); err != nil {
		return r, err
	}
	n := rowsNode{program: program, dir: dir, peer: addresses[0], api: addresses[1], rows: rows}
	d, err := n.start(0)
	defer d.Close()
	if err != nil {
		return r, err
	}
	empty, began := testcluster.PeakResident(d.pids()...), time.Now()
	if r.longest, err = n.insert(rows); err != nil {
		return r, err
	}
	r.filling = time.Since(began)
	if err := errors.Join(n.makeGarbage(rows), n.checkCount(rows)); err != nil {
		return r, err
	}
	r.bytes = float64(testcluster.PeakResident(d.pids()...)-empty) / float64(rows)
	if !withRestart {
		return r, nil
	}
	d.Close()
	began = time.Now()
	again, err := n.start(rows)
	defer again.Close()
	r.restart = time.Since(began)
	return r, err
}

// rowsNode is a cluster of one node that runs rowsScript.
type rowsNode struct {
	program, dir, peer, api string
	rows                    int // that it needs memory for
}

// start starts the node, and waits until it counts so many rows. The deployment has to be closed
// even after an error.
func (n rowsNode) start(rows int) (*deployment, error) {
	d := &deployment{program: n.program, dir: n.dir, env: []string{"GOGC=", "GOMEMLIMIT="}}
	d.nodeGiB = testcluster.GiBFor(n.rows)
	err := d.start("node --id 1 --script rows.lua", "--listen", n.peer, "--api-listen", n.api)
	if err != nil {
		return d, err
	}
	for end := time.Now().Add(restartTime); ; {
		err := d.await(func() error { return n.checkCount(rows) })
		if err == nil || d.ended.Load() != nil || time.Now().After(end) {
			return d, err
		}
	}
}

func (n rowsNode) checkCount(want int) error {
	got, err := n.number("/v1/queries/count", valuePattern)
	if err == nil && got != want {
		err = fmt.Errorf("the node has %d rows, want %d", got, want)
	}
	return err
}

// insert inserts rows, and returns the time of the longest command.
func (n rowsNode) insert(rows int) (longest time.Duration, err error) {
	for done := 0; done < rows && err == nil; done += rowsPerWrite {
		ids, began := fmt.Sprintf("[%d,%d]", done+1, min(done+rowsPerWrite, rows)), time.Now()
		_, err = n.ask("/v1/commands/insert", ids)
		longest = max(longest, time.Since(began))
	}
	return longest, err
}

// makeGarbage reads pages until the garbage collector has run twice. The node has then held as much
// garbage as it allows beside its rows.
func (n rowsNode) makeGarbage(rows int) error {
	first, err := n.number("/metrics", collectionsPattern)
	late := await(func() bool {
		for i := 0; i < pagesPerLook && err == nil; i++ {
			_, err = n.ask("/v1/queries/page", fmt.Sprintf("[%d]", i*rows/pagesPerLook))
		}
		var now int
		if err == nil {
			now, err = n.number("/metrics", collectionsPattern)
		}
		return err != nil || now >= first+2
	})
	return errors.Join(err, late)
}

// number returns the number that a pattern finds in the answer for a path.
func (n rowsNode) number(path string, pattern *regexp.Regexp) (int, error) {
	text, err := n.ask(path, "")
	if err != nil {
		return 0, err
	}
	return numberIn(text, pattern)
}

// ask sends a GET, or a POST if there is a body, and returns the answer.
func (n rowsNode) ask(path, body string) ([]byte, error) {
	method := http.MethodPost
	if body == "" {
		method = http.MethodGet
	}
	request, err := http.NewRequest(method, "http://"+n.api+path, strings.NewReader(body))
	if err != nil {
		return nil, err
	}
	request.Header.Set("Content-Type", "application/json")
	request.Header.Set("Raft-Timeout", "60s")
	response, err := (&http.Client{Timeout: patience}).Do(request)
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	if err == nil && response.StatusCode != http.StatusOK {
		err = fmt.Errorf("%s: %s: %s", path, response.Status, text)
	}
	return text, err
}

// fillTarantool returns the resident bytes that Tarantool needs for each row.
func fillTarantool(dir string, rows int) (float64, error) {
	if err := os.WriteFile(filepath.Join(dir, "rows.lua"), tarantoolRowsScript, 0o600); err != nil {
		return 0, err
	}
	c := exec.Command("tarantool", "rows.lua", strconv.Itoa(rows))
	c.Dir = dir
	out, err := output(c)
	if err != nil {
		return 0, err
	}
	kib, err := numberIn(out, grownPattern)
	return float64(kib) * 1024 / float64(rows), err
}
