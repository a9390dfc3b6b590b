//go:build sdk

package e2e

import (
	"bufio"
	"cmp"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
)

// The tests of transport/sdk run in make test-sdk. It installs both packages and their drivers in
// TIDELOCK_SDK, and builds the last release in TIDELOCK_OLD.

// drivers are the commands that carry out tasks with each client.
var drivers = map[string][]string{
	"python":  {python(), "-u", "driver.py"},
	"asyncio": {python(), "-u", "driver.py", "asyncio"},
	"node":    {"node", "--no-warnings", "driver.mjs"},
}

func python() string { return cmp.Or(os.Getenv("PYTHON"), "python3") }

type object = map[string]any

// task is a line of a driver's input. Tasks with equal URLs and options share a client.
type task struct {
	URLs    []string
	Options object // of the client; token_file is read for each attempt, and ca names an authority
	On      string // the machine of a view; default: the client itself
	// Verb is a method of the client, by its name in Python, or one of these:
	//   - crowd: each of Callers makes Count calls. It prints the number of different results.
	//   - follow_many: follows the query for each of Args, until its result is not zero.
	//   - index: prints that property.
	Verb, Name     string
	Args           any
	With           object // the options of the method; status prints online and offline
	Callers, Count int    // Count also ends a stream, unless it is zero
}

func (k task) at(urls ...string) task { k.URLs = urls; return k }
func (k task) on(machine string) task { k.On = machine; return k }

// with adds an option of the method.
func (k task) with(name string, v any) task { k.With = merged(k.With, name, v); return k }

// using adds an option of the client.
func (k task) using(name string, v any) task { k.Options = merged(k.Options, name, v); return k }

func merged(old object, name string, v any) object {
	all := object{name: v}
	for key, kept := range old {
		if key != name {
			all[key] = kept
		}
	}
	return all
}

// driver is a process with one of the clients.
type driver struct {
	t       *testing.T
	in, out *os.File
	lines   *bufio.Reader
	task    task
}

// inSDK returns a command that finds the installed packages.
func inSDK(t *testing.T, words ...string) *exec.Cmd {
	dir := os.Getenv("TIDELOCK_SDK")
	if dir == "" {
		t.Fatal("TIDELOCK_SDK is not set; run make test-sdk")
	}
	command := exec.CommandContext(t.Context(), "env",
		append([]string{"PYTHONPATH=" + filepath.Join(dir, "site")}, words...)...)
	command.Dir = dir
	return command
}

// newDriver starts the driver of a client, with variables of the form NAME=VALUE.
func newDriver(t *testing.T, client string, variables ...string) *driver {
	t.Helper()
	return startDriver(t, append(variables, drivers[client]...))
}

// startDriver starts any command whose lines a test reads.
func startDriver(t *testing.T, words []string) *driver {
	t.Helper()
	pipe := func() (r, w *os.File) {
		r, w, err := os.Pipe()
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { r.Close(); w.Close() })
		return r, w
	}
	stdin, in := pipe()
	out, stdout := pipe()
	command := inSDK(t, words...)
	command.Stdin, command.Stdout, command.Stderr = stdin, stdout, stdout
	launch(t, command)
	stdout.Close()
	return &driver{t: t, in: in, out: out, lines: bufio.NewReader(out)}
}

// start begins a task. Its client is patient, unless the options say otherwise.
func (d *driver) start(k task) *driver {
	d.t.Helper()
	if k.Options["timeout"] == nil {
		k = k.using("timeout", Patience.Seconds())
	}
	if k.With == nil {
		k.With = object{}
	}
	d.task = k
	if err := json.NewEncoder(d.in).Encode(k); err != nil {
		d.t.Fatal(err)
	}
	return d
}

// next returns the next line.
func (d *driver) next() string {
	d.t.Helper()
	_ = d.out.SetReadDeadline(time.Now().Add(Patience)) // pipes have deadlines
	line, err := d.lines.ReadString('\n')
	if err != nil {
		d.t.Fatalf("%+v: %v", d.task, err)
	}
	return strings.TrimSuffix(line, "\n")
}

// rest returns what follows an unexpected line, such as a traceback.
func (d *driver) rest() string {
	_ = d.out.SetReadDeadline(time.Now().Add(time.Second))
	text, _ := d.lines.ReadString(0) // ends with the deadline
	return text
}

// expect checks the first words of the next lines, and returns the last word.
func (d *driver) expect(lines ...string) (last string) {
	d.t.Helper()
	for _, want := range lines {
		got := d.next()
		if !strings.HasPrefix(got+" ", want+" ") {
			d.t.Fatalf("%+v: got %s, want %s\n%s", d.task, got, want, d.rest())
		}
		if got != "." {
			last = got[strings.LastIndexByte(got, ' ')+1:]
		}
	}
	return last
}

// want carries out a task, and is expect for all its lines.
func (d *driver) want(k task, lines ...string) string {
	d.t.Helper()
	return d.start(k).expect(append(lines, ".")...)
}

// eachClient runs a test with each client.
func eachClient(t *testing.T, test func(t *testing.T, client string)) {
	for client := range drivers {
		t.Run(client, func(t *testing.T) { test(t, client) })
	}
}

// app is a cluster that runs transport/sdk/testdata/app.lua. Its methods return tasks.
type app struct {
	*Cluster
	urls []string // the leader's is the first
}

func appScript(t *testing.T) string {
	script, err := filepath.Abs("../../../../transport/sdk/testdata/app.lua")
	if err != nil {
		t.Fatal(err)
	}
	return script
}

func startApp(t *testing.T, p *Programs, nodes int, flags ...string) app {
	a := startUncalledApp(t, p, nodes, flags...)
	a.nodes[a.Leader(t)-1].http(t, "POST", "/v1/commands/add", `["ready"]`)
	return a
}

// startUncalledApp is startApp for nodes that take no command yet, such as those with an issuer.
func startUncalledApp(t *testing.T, p *Programs, nodes int, flags ...string) app {
	a := app{Cluster: p.Cluster(t, nodes, append(flags, "--script", appScript(t))...)}
	leader := int(a.Leader(t))
	for i := range nodes {
		a.urls = append(a.urls, "http://"+a.nodes[(leader-1+i)%nodes].API)
	}
	return a
}

func (a app) startGateway(t *testing.T) (url string) {
	address := fmt.Sprint("127.0.0.1:", FreePorts(t, 1)[0])
	programs.Start(t, a.Dir, "tidelock", "gateway", "--listen", address, "--nodes", a.Endpoints()).
		WaitFor(t, "gateway is running")
	return "http://" + address
}

func (a app) task(verb, name string, args ...any) task {
	return task{URLs: a.urls, Verb: verb, Name: name, Args: append([]any{}, args...)}
}

func (a app) add(name string) task   { return a.task("call", "add", name) }
func (a app) count(name string) task { return a.task("query", "count", name) }

func (a app) crowd(name string, callers, count int) task {
	k := a.task("crowd", "add", name)
	k.Callers, k.Count = callers, count
	return k
}

// enableAccess returns the tokens of root and of users who may write.
func (a app) enableAccess(t *testing.T, users ...string) map[string]string {
	tokens := map[string]string{}
	for _, user := range append(users, "root") {
		role := map[bool]string{true: "admin", false: "write"}[user == "root"]
		a.says(t, "user add "+user+" --role "+role+" --no-password", exit.OK, "OK leader=")
		tokens[user] = strings.TrimSpace(a.says(t, "token create "+user, exit.OK, "tl."))
	}
	a.says(t, "access enable --token-file "+fileWith(t, "token", tokens["root"]), exit.OK, "")
	return tokens
}
