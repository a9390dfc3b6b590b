package main

import (
	"errors"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/lab/testcluster"
)

const routesPart testcluster.Section = "routes"

// routesScript has each function as a route, and as a command or query.
const routesScript = `local hits = state.map("hits")
local function hit(page) return { hits = hits:add(page, 1) } end
local function count(page) return { hits = hits:get(page) or 0 } end
return {
  name = "hits", version = 1, commands = { hit = hit }, queries = { count = count },
  routes = {
    ["POST /hits/{page}"] = function(request) return { body = hit(request.params.page) } end,
    ["GET /hits/{page}"] = function(request) return { body = count(request.params.page) } end,
  },
}`

// leastRouteRatio is the rate that a route must reach, relative to a command.
const leastRouteRatio = 0.9

// routeSpeed measures routes beside the same functions in the HTTP API.
type routeSpeed struct {
	schedule
	program, dir, docs string
}

// routeRow is a function that is called in both ways.
type routeRow struct {
	ratioRow            // ours is the route
	route, api []string // arguments of h2load
}

// compareRoutes is `compare routes`.
func compareRoutes(f *flag.FlagSet, words []string) error {
	s := &routeSpeed{schedule: schedule{pairs: 7, warmUp: defaultWarmUp, duration: 2 * time.Second}}
	s.addFlags(f)
	f.StringVar(&s.program, "program", "tidelock", "absolute path of the program, or its name")
	f.StringVar(&s.dir, "dir", "", "where data go and are removed; a temporary directory")
	f.StringVar(&s.docs, "docs", "", "file whose part between markers is written; none")
	if err := f.Parse(words); err != nil {
		return err
	}
	if err := s.check(); err != nil {
		return err
	}
	return inTemporary(s.dir, s.run)
}

func (s *routeSpeed) run(dir string) error {
	dir, err := filepath.Abs(dir)
	if err != nil {
		return err
	}
	script, body := filepath.Join(dir, "hits.lua"), filepath.Join(dir, "body")
	if err := errors.Join(os.WriteFile(script, []byte(routesScript), 0o600),
		os.WriteFile(body, []byte(`["home"]`), 0o600)); err != nil {
		return err
	}
	d, routes, err := deployRoutes(s.program, filepath.Join(dir, "nodes"), script)
	defer d.Close()
	if err != nil {
		return err
	}
	route, api := "http://"+routes+"/hits/home", "http://"+d.leader+"/v1/"
	rows := []*routeRow{
		{route: []string{route, "-d", body}, api: []string{api + "commands/hit", "-d", body}},
		{route: []string{route}, api: []string{api + "queries/count?page=home"}},
	}
	rows[0].name, rows[1].name = "POST, a command", "GET, a query"
	on := func(args []string) runner {
		return repeated(meter(d.pids(), func(lap time.Duration) (float64, error) {
			n, err := h2load(lap, append([]string{"--h1"}, args...)...)
			return float64(n) / lap.Seconds(), err
		}))
	}
	for _, row := range rows {
		if err := s.measure(&row.ratioRow, on(row.route), on(row.api)); err != nil {
			return err
		}
	}
	return s.write(rows, measuredIn(dir))
}

// write prints the table, and returns an error if commands are too slow as routes.
func (s *routeSpeed) write(rows []*routeRow, measured string) error {
	var w strings.Builder
	w.WriteString("\nThousands of requests a second ± half the range of the runs:\n\n" +
		"| function | route | `/v1` | ratio | range of the ratio | busy CPUs |\n" +
		"|---|---|---|---|---|---|\n")
	for _, r := range rows {
		fmt.Fprintf(&w, "| %s | %v | %v | %.2f | %.2f to %.2f | %s |\n", r.name, r.ours, r.theirs,
			medianOf(r.ratios()), slices.Min(r.ratios()), slices.Max(r.ratios()), r.busy())
	}
	fmt.Fprintf(&w, "\n%s. %v.\n", measured, s.schedule)
	_, err := fmt.Print(w.String())
	if s.docs != "" {
		err = errors.Join(err, routesPart.Replace(s.docs, w.String()))
	}
	if ratio := medianOf(rows[0].ratios()); s.isTooLow(ratio, leastRouteRatio) {
		err = errors.Join(err, fmt.Errorf("a route has %.2f of the rate of a command, want %v", ratio,
			leastRouteRatio))
	}
	return err
}

// deployRoutes is deploy with an open port for routes at the leader, whose rates have no limit. It
// also returns the address of that port.
func deployRoutes(program, dir, script string) (*deployment, string, error) {
	addresses, err := freeAddresses(1)
	if err != nil {
		return new(deployment), "", err
	}
	d, err := deployEach(program, dir, testcluster.NodeGiB, false, false, func(id int) []string {
		if id > 1 {
			return []string{"--script", script}
		}
		return []string{"--script", script, "--routes.listen", addresses[0], "--routes.rate", "off"}
	})
	return d, addresses[0], err
}
