package e2e

import (
	"cmp"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/tidelock-raft/tidelock/cli/internal/lab/testcluster"
	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
)

// lockScripts are the commands of the cases. Each that keeps running writes the file pid.
var lockScripts = map[string]string{
	"idle": "#!/bin/sh\necho $$ >pid; echo ready; exec sleep 999",
	"ask": "#!/bin/sh\necho $$ >pid; printf Password: >/dev/tty; read -r word </dev/tty\n" +
		`[ "$word" = secret ]`,
	"count": "#!/bin/sh\ntrap 'echo x >>caught; echo caught' $1; trap 'exit 7' USR2\n" +
		"echo $$ >pid; echo ready; while :; do sleep 999 & wait; done",
	"deploy": "#!/bin/bash\n\"$@\" ./idle; exit 9",
	"daemon": "#!/bin/sh\n(setsid env -i \"$@\" ./idle >/dev/null &); echo started; read -r _",
	"bare":   "exit 5",
}

// trial is a case in an interactive bash, whose variable L has the words that precede the command.
type trial struct {
	*terminal
	cluster    *Cluster
	tool, name string
}

func newTrial(t *testing.T, c *Cluster, tool string) *trial {
	dir, err := filepath.EvalSymlinks(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	for name, text := range lockScripts {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text+"\n"), 0o700); err != nil {
			t.Fatal(err)
		}
	}
	r := &trial{cluster: c, tool: tool, name: "l" + rand.Text()[:8]}
	prefix := map[string]string{"flock": "flock file", "lock": "raft-client lock " + r.name + " --"}
	r.terminal = openTerminal(t, dir, []string{
		"L=" + prefix[tool], "PS1=<<$?>>", "TERM=vt100", "LC_ALL=C", "RAFT_ENDPOINTS=" + c.Endpoints(),
		"PATH=" + programs.dir + ":" + os.Getenv("PATH"),
	}, "bash", "--norc", "--noediting", "+o", "history", "-i")
	r.status()
	r.run("ulimit -c 0")
	return r
}

// status waits for the prompt, and returns the exit code that it shows.
func (r *trial) status() string {
	r.t.Helper()
	r.await("<<")
	return r.await(">>")
}

// run types a line, and returns its exit code.
func (r *trial) run(line string) string { return r.then(line + "\n") }

// then presses keys, and returns the exit code that follows.
func (r *trial) then(keys string) string {
	r.t.Helper()
	r.press(keys)
	return r.status()
}

// begin types a line, and waits for a text.
func (r *trial) begin(line, text string) *trial {
	r.t.Helper()
	r.press(line + "\n")
	r.await(text)
	return r
}

// fate says what the next holder finds of the process in the file pid.
func (r *trial) fate() string {
	r.t.Helper()
	pid := r.pid()
	if r.tool == "lock" {
		r.cluster.Client(r.t, "lock", r.name, "--wait", Patience.String(), "--", "true").
			Want(r.t, exit.OK, "")
	}
	switch {
	case !r.runs(pid):
		return "ended"
	case r.tool == "flock" && exec.Command("flock", "-n", r.dir+"/file", "true").Run() != nil:
		return "runs on, locked"
	}
	return "runs on"
}

// named waits until lock has said that it has ended a process by a signal.
func (r *trial) named(pid int, signal string) {
	r.t.Helper()
	line := regexp.MustCompile(fmt.Sprintf(`lock has ended process %d \(\w+\) by %s`, pid, signal))
	Eventually(r.t, line.String(), func() bool { return line.MatchString(r.screen.String()) })
}

// resume types fg, and waits until the job has the terminal.
func (r *trial) resume() {
	r.t.Helper()
	shell := r.foreground()
	r.press("fg\n")
	Eventually(r.t, "the job", func() bool {
		state := testcluster.StatOf(r.pid()).State
		return r.foreground() != shell && state != "T"
	})
}

// keeper waits until the keeper has a session of its own, and returns its pid.
func (r *trial) keeper() int {
	r.t.Helper()
	keeper := testcluster.StatOf(r.pid()).Parent
	Eventually(r.t, "its session", func() bool { id, _ := unix.Getsid(keeper); return id == keeper })
	return keeper
}

// count starts the script count for a signal, and returns the front. Under lock, it waits until the
// keeper has left the process group, since that passes on what it gets before.
func (r *trial) count(signal string) (front int) {
	r.t.Helper()
	r.begin("$L ./count "+signal, "ready")
	if r.tool == "lock" {
		r.keeper()
	}
	return r.foreground()
}

// caught ends the script count, and says how often it got its signal. A copy that lock passes on
// would arrive before SIGUSR2 does.
func (r *trial) caught(front int) string {
	r.t.Helper()
	Eventually(r.t, "the trap", func() bool { return strings.Contains(r.screen.String(), "caught") })
	r.kill(front, syscall.SIGUSR2)
	return fmt.Sprint(r.status(), ", caught ", strings.Count(text(r.t, r.dir, "caught"), "x"))
}

// lockCase has the results of a case under lock, and where they differ, under flock and alone.
type lockCase struct {
	name               string
	do                 func(r *trial) string
	lock, flock, alone string
}

// na is the result of a case that does not apply.
const na = "-"

func typed(line string) func(*trial) string { return func(r *trial) string { return r.run(line) } }

func answered(line, text, keys string) func(*trial) string {
	return func(r *trial) string { return r.begin(line, text).then(keys) }
}

var terminalCases = []lockCase{
	{name: "exit code", lock: "42", do: typed("$L sh -c 'exit 42'")},
	{name: "death by a signal", lock: "139", do: typed("$L sh -c 'kill -SEGV $$'")},
	{name: "no such command", lock: "127", flock: "69", do: typed("$L ./none")},
	{name: "not executable", lock: "126", flock: "69", do: typed("$L /etc/passwd")},
	{name: "script without #!", lock: "5", do: typed("$L ./bare")},
	{name: "descriptors", lock: "0", do: typed("$L cmp /dev/fd/3 <(cat idle) 3<idle")},
	{name: "bytes in arguments", lock: "0",
		do: typed(`$L printf %s $'\xff' | cmp - <(printf '\377')`)},
	{name: "prompt", lock: "0", do: answered("$L ./ask", "Password:", "secret\n")},
	{name: "prompt after a pipe", lock: "0", do: answered("echo | $L ./ask", "Password:", "secret\n")},
	{name: "prompt beside it", lock: "0",
		do: answered("$L yes | { read; ./ask; }", "Password:", "secret\n")},
	{name: "pager", lock: "0", do: answered("seq 999 | $L more", "More", "q")},
	{name: "into a pager", lock: "141",
		do: answered("$L yes | more; (exit $PIPESTATUS)", "More", "q")},
	{name: "interactive shell", lock: "3",
		do: answered("PS1=in'ner' $L bash --norc -i", "inner", "exit 3\n")},
	{name: "Ctrl-C", lock: "130", do: answered("$L ./idle", "ready", "\x03")},
	{name: "Ctrl-C in a script", lock: "130", do: answered("./deploy $L", "ready", "\x03")},
	{name: "Ctrl-backslash", lock: "131", do: answered("$L ./idle", "ready", "\x1c")},
	{name: "Ctrl-C under timeout", lock: "130, ended", flock: "130, runs on, locked",
		do: func(r *trial) string {
			return r.begin("$L timeout 999 ./idle", "ready").then("\x03") + ", " + r.fate()
		}},
	{name: "Ctrl-C caught", lock: "7, caught 1", flock: "130, caught 1", do: func(r *trial) string {
		front := r.count("INT")
		r.press("\x03")
		return r.caught(front)
	}},
	{name: "Ctrl-C while waiting", lock: "130", flock: na, alone: na,
		do: answered("$L ./deploy $L", "waiting for itself", "\x03")},
	{name: "Ctrl-Z, fg", lock: "148, 0", do: func(r *trial) string {
		stopped := r.begin("$L ./ask", "Password:").then("\x1a")
		r.awaitStopped(r.pid())
		r.resume()
		return stopped + ", " + r.then("secret\n")
	}},
	{name: "Ctrl-Z, bg", lock: "0", do: func(r *trial) string {
		r.run("mkfifo fifo")
		r.begin("$L sh -c 'echo $$ >pid; echo rea''dy; read _ <fifo'", "ready").then("\x1a")
		r.awaitStopped(r.pid())
		return r.run("bg; echo >fifo; wait $!")
	}},
	{name: "Ctrl-Z keeps the lock", lock: "75, 0", alone: na, do: func(r *trial) string {
		r.begin("$L ./ask", "Password:").then("\x1a")
		r.awaitStopped(r.pid())
		if r.tool == "lock" {
			renewals := func() int {
				return strings.Count(r.cluster.Client(r.t, "log", "show").Out, "renew "+r.name)
			}
			before := renewals()
			Eventually(r.t, "two renewals", func() bool { return renewals() >= before+2 })
		}
		code := r.run(map[string]string{
			"flock": "flock -n -E 75 file true", "lock": "raft-client lock --wait 0s " + r.name + " -- true",
		}[r.tool])
		r.resume()
		return code + ", " + r.then("secret\n")
	}},
	{name: "Ctrl-Z without job control", lock: "0", do: func(r *trial) string {
		return r.begin(`script -qec "exec $L ./ask" /dev/null`, "Password:").then("\x1asecret\n")
	}},
	{name: "prompt under timeout", lock: "1", flock: "stopped", alone: "0",
		do: func(r *trial) string {
			r.begin("$L timeout 999 ./ask", "Password:")
			if r.tool == "flock" {
				r.awaitStopped(r.pid())
				return "stopped"
			}
			return r.then("secret\n")
		}},
	{name: "prompt under timeout --foreground", lock: "0",
		do: answered("$L timeout --foreground 999 ./ask", "Password:", "secret\n")},
	{name: "background, fg", lock: "0", do: func(r *trial) string {
		r.run("$L ./ask &")
		r.awaitStopped(r.pid())
		r.run("wait $!") // until the shell has noticed the stop
		r.resume()
		return r.then("secret\n")
	}},
	{name: "ignored signals", lock: "0", do: typed("(trap '' HUP INT TSTP; " +
		"$L sh -c 'kill -HUP $$; kill -INT $$; kill -TSTP $$')")},
	{name: "hangup", lock: "ended", do: func(r *trial) string {
		shell := r.foreground()
		r.begin("$L ./idle", "ready").kill(shell, syscall.SIGHUP)
		Eventually(r.t, "the end", func() bool { return !r.runs(r.pid()) })
		return r.fate()
	}},
	{name: "SIGWINCH", lock: "7, caught 1", flock: na, do: func(r *trial) string {
		front := r.count("WINCH")
		r.kill(front, syscall.SIGWINCH)
		return r.caught(front)
	}},
}

var survivorCases = []lockCase{
	{name: "daemon", lock: "0, ended", flock: "0, runs on, locked", alone: "0, runs on",
		do: func(r *trial) string {
			r.begin("$L ./daemon", "started").pid()
			return r.then("\n") + ", " + r.fate()
		}},
	{name: "daemon that ignores SIGTERM and closes descriptors", lock: "0, ended",
		flock: "0, runs on", alone: "0, runs on", do: func(r *trial) string {
			r.begin(`$L ./daemon sh -c 'trap "" TERM; exec $0 3>&-'`, "started").pid()
			return r.then("\n") + ", " + r.fate()
		}},
	{name: "daemon, SIGKILL", lock: "137, ended", flock: "137, runs on, locked",
		alone: "137, runs on", do: func(r *trial) string {
			r.begin("$L ./daemon", "started").pid()
			r.kill(r.foreground(), syscall.SIGKILL)
			return r.status() + ", " + r.fate()
		}},
	{name: "daemon, SIGKILL to the group", lock: "137, ended", flock: "137, runs on, locked",
		alone: "137, runs on", do: func(r *trial) string {
			r.begin("$L ./daemon", "started").pid()
			r.kill(-r.foreground(), syscall.SIGKILL)
			return r.status() + ", " + r.fate()
		}},
	{name: "daemon, SIGKILL to the keeper", lock: "75, ended", flock: na, alone: na,
		do: func(r *trial) string {
			daemon := r.begin("$L ./daemon", "started").pid()
			keeper := testcluster.StatOf(daemon).Parent // it has adopted the daemon
			r.kill(keeper, syscall.SIGKILL)
			return r.status() + ", " + r.fate()
		}},
	{name: "SIGSTOP to the keeper", lock: "0", flock: na, alone: na, do: func(r *trial) string {
		r.kill(r.begin("$L ./ask", "Password:").keeper(), syscall.SIGSTOP)
		return r.then("secret\n")
	}},
	{name: "daemon, lock lost", lock: "75, ended", flock: na, alone: na, do: func(r *trial) string {
		r.begin("$L ./daemon", "started").pid()
		r.takeAway()
		return r.status() + ", " + r.fate()
	}},
	{name: "lock lost under a shell, prompt", lock: "0", flock: na, alone: na,
		do: func(r *trial) string {
			r.begin(`sh -c 'PS1=in"ner" $L bash --norc -i; ./ask'`, "inner").takeAway()
			r.await("Password:")
			return r.then("secret\n")
		}},
}

// takeAway releases the lock in the name of its holder.
func (r *trial) takeAway() {
	r.t.Helper()
	var holder struct{ Owner string }
	if err := json.Unmarshal([]byte(r.cluster.Client(r.t, "query", "holder", r.name).Out),
		&holder); err != nil {
		r.t.Fatal(err)
	}
	r.cluster.Client(r.t, "call", "unlock", r.name, holder.Owner).Want(r.t, exit.OK, "")
}

func signalCases() (cases []lockCase) {
	for _, s := range []syscall.Signal{
		syscall.SIGHUP, syscall.SIGINT, syscall.SIGQUIT, syscall.SIGABRT, syscall.SIGKILL,
		syscall.SIGUSR1, syscall.SIGUSR2, syscall.SIGALRM, syscall.SIGTERM,
	} {
		name, code := unix.SignalName(s), fmt.Sprint(128+int(s))
		cases = append(cases, lockCase{name: name, lock: code + ", ended",
			flock: code + ", runs on, locked", do: func(r *trial) string {
				r.kill(r.begin("$L ./idle", "ready").foreground(), s)
				return r.status() + ", " + r.fate()
			}})
		if s == syscall.SIGKILL || s == syscall.SIGUSR2 {
			continue
		}
		cases = append(cases, lockCase{name: name + " to the group, caught", lock: "7, caught 1",
			flock: code + ", caught 1", do: func(r *trial) string {
				front := r.count(name[3:])
				r.kill(-front, s)
				if r.tool == "flock" {
					Eventually(r.t, "the end", func() bool { return !r.runs(front) })
				}
				return r.caught(front)
			}})
	}
	return cases
}

func TestSuspendedCommandEndsWithTheLock(t *testing.T) {
	cluster := programs.Cluster(t, 1)
	leader := cluster.Leader(t)
	r := newTrial(t, cluster, "lock")
	r.begin("$L ./idle", "ready").then("\x1a")
	cluster.Node(leader).Kill(t)
	Eventually(t, "the end of the command", func() bool { return !r.runs(r.pid()) })
	if got := r.run("fg"); got != "75" {
		t.Errorf("got exit code %s, want 75", got)
	}
	r.named(r.pid(), "SIGKILL")
}

func TestLockNamesTheProcessesThatItEnds(t *testing.T) {
	cluster := programs.Cluster(t, 1)
	cluster.Leader(t)
	enter := func(r *trial) { r.press("\n") }
	killFront := func(r *trial) { r.kill(r.foreground(), syscall.SIGKILL) }
	killKeeper := func(r *trial) {
		keeper := testcluster.StatOf(r.pid()).Parent
		r.kill(keeper, syscall.SIGKILL)
	}
	for name, c := range map[string]struct {
		command, prints, signal string
		end                     func(*trial)
	}{
		"daemon":                 {"./daemon", "started", "SIGTERM", enter},
		"daemon ignores SIGTERM": {`./daemon sh -c 'trap "" TERM; exec $0'`, "started", "SIGKILL", enter},
		"daemon, lock lost":      {"./daemon", "started", "SIGKILL", (*trial).takeAway},
		"daemon, front killed":   {"./daemon", "started", "SIGKILL", killFront},
		"daemon, keeper killed":  {"./daemon", "started", "SIGKILL", killKeeper},
		"command, lock lost":     {"./idle", "ready", "SIGKILL", (*trial).takeAway},
		"command, front killed":  {"./idle", "ready", "SIGKILL", killFront},
		"command, keeper killed": {"./idle", "ready", "SIGKILL", killKeeper},
	} {
		t.Run(name, func(t *testing.T) {
			r := newTrial(t, cluster, "lock")
			pid := r.begin("$L "+c.command, c.prints).pid()
			c.end(r)
			r.named(pid, c.signal)
		})
	}
	if o := cluster.Client(t, "lock", "quiet", "--", "true"); o.Err != "" {
		t.Errorf("got %q for a command that leaves no process", o.Err)
	}
}

// TestLockAtATerminal runs each case under lock, under flock of util-linux, and alone.
func TestLockAtATerminal(t *testing.T) {
	cluster := programs.Cluster(t, 1)
	cluster.Leader(t)
	for _, c := range slices.Concat(terminalCases, survivorCases, signalCases()) {
		for tool, want := range map[string]string{"lock": c.lock, "flock": c.flock, "alone": c.alone} {
			if want = cmp.Or(want, c.lock); want == na {
				continue
			}
			t.Run(c.name+"/"+tool, func(t *testing.T) {
				if got := c.do(newTrial(t, cluster, tool)); got != want {
					t.Errorf("got %s, want %s", got, want)
				}
			})
		}
	}
}
