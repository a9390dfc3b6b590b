package e2e

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/lab/testcluster"
	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/core"
)

const (
	requestTime = 15 * time.Second       // of each request of a client, for a busy machine
	stepTime    = time.Minute            // of a command, and of a wait for a result
	stepPause   = 300 * time.Millisecond // between two runs of a command that waits for a result
)

// computer is a host of a site, or the operator's desk. It has its own network interface, host
// name, /etc, /var/lib and home directory, and shares /mnt.
type computer struct {
	site     *site
	name, ip string
	pid      int    // of a process in its namespaces
	home     string // the working directory of its commands

	program string // starts its node; the default is raft-node
	flags   string // of its node, besides --config
	node    *Process
	id      core.NodeID
}

// newComputer mounts the directories of a computer in the namespaces of a process.
func (s *site) newComputer(name, ip string, pid int) *computer {
	s.t.Helper()
	c := &computer{site: s, name: name, ip: ip, pid: pid, program: "raft-node"}
	c.home = filepath.Join(s.dir, name)
	if err := os.Mkdir(c.home, 0o700); err != nil {
		s.t.Fatal(err)
	}
	s.names.set(name, c)
	c.run(`set -e
		mkdir -p .etc .lib/tidelock
		ln -s "$SITE"/etc/* .etc
		rm -f .etc/{hosts,resolv.conf,nsswitch.conf,tidelock}
		echo 127.0.0.1 localhost >.etc/hosts
		echo 'hosts: files dns' >.etc/nsswitch.conf
		printf 'nameserver %%s\n' %s %s >.etc/resolv.conf
		mount --bind .etc /etc
		mount --bind .lib /var/lib
		mount --bind "$SITE/mnt" /mnt`, firstNameServer, secondNameServer).ok()
	return c
}

// command returns the command that runs a line of the shell on the computer.
func (c *computer) command(ctx context.Context, line string) *exec.Cmd {
	s := c.site
	s.record(line)
	here, err := os.Getwd()
	if err != nil {
		s.t.Fatal(err)
	}
	args := []string{
		fmt.Sprint("--target=", c.pid), "--net", "--mount", "env", "-i", "--chdir=" + c.home,
		"HOME=" + c.home, "TMPDIR=" + c.home, "PATH=" + programs.dir + ":" + os.Getenv("PATH"),
		"SITE=" + s.dir, "DESK=" + filepath.Join(s.dir, "desk"), "TOKEN=" + s.token,
		"FILES=" + filepath.Join(here, "testdata/setup"),
		"SDK=" + filepath.Join(here, manual, "../transport/sdk"),
		"ZONEINFO=" + os.DevNull, "AWS_EC2_METADATA_DISABLED=true",
		fmt.Sprint("RAFT_TIMEOUT=", requestTime),
		"GOMAXPROCS=1", // the computers of several sites share few processors
	}
	if c.name != "desk" {
		args = append(append([]string{"--uts"}, args...), "RAFT_TOKEN="+s.token)
	}
	args = append(args, "bash", "-o", "pipefail", "-c", line)
	command := exec.CommandContext(ctx, "nsenter", args...)
	command.WaitDelay = time.Second // a child of a killed shell may keep the pipes open
	return command
}

// background starts a program that runs until it is stopped. The line may begin with variables.
func (c *computer) background(line string) *Process {
	c.site.t.Helper()
	p := launch(c.site.t, c.command(context.Background(), "exec env "+line))
	p.name = c.name + "$ " + line
	return p
}

// printed is the result of a line of the shell.
type printed struct {
	Outcome
	t *testing.T
}

// run formats a line, and runs it in a shell.
func (c *computer) run(format string, args ...any) printed {
	t, line := c.site.t, fmt.Sprintf(format, args...)
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), stepTime)
	defer cancel()
	command := c.command(ctx, line)
	var out, text bytes.Buffer
	command.Stdout, command.Stderr = &out, &text
	if err := command.Run(); command.ProcessState == nil {
		t.Fatal(err)
	}
	code := exit.Code(command.ProcessState.ExitCode())
	return printed{Outcome{code, out.String(), text.String(), c.name + "$ " + line}, t}
}

// await runs a line until it succeeds with output that matches a pattern, and returns the last
// group of the pattern. Otherwise it ends the job.
func (c *computer) await(pattern, format string, args ...any) string {
	t := c.site.t
	t.Helper()
	for began := time.Now(); ; testcluster.Sleep(t.Context(), stepPause) {
		p := c.run(format, args...)
		if found := p.match(pattern); p.Code == exit.OK && found != nil {
			return found[len(found)-1]
		}
		if time.Since(began) > stepTime {
			t.Fatalf("%v\nwant code 0 and %s within %v", p, pattern, stepTime)
		}
	}
}

func (p printed) String() string {
	return fmt.Sprintf("%s\n%s%sexit code %d", p.line, p.Out, p.Err, p.Code)
}

// match searches standard output, and then standard error.
func (p printed) match(pattern string) []string {
	wanted := regexp.MustCompile(pattern)
	if found := wanted.FindStringSubmatch(p.Out); found != nil {
		return found
	}
	return wanted.FindStringSubmatch(p.Err)
}

// ok ends the job unless the line has succeeded, and returns its standard output.
func (p printed) ok() string {
	p.t.Helper()
	if p.Code != exit.OK {
		p.t.Fatalf("%v\nwant code 0", p)
	}
	return strings.TrimSpace(p.Out)
}

// is checks that the line has succeeded, with output that matches the patterns.
func (p printed) is(patterns ...string) {
	p.t.Helper()
	p.exits(exit.OK, patterns...)
}

// exits checks the exit code, and that the output matches the patterns.
func (p printed) exits(code exit.Code, patterns ...string) {
	p.t.Helper()
	isRight := p.Code == code
	for _, pattern := range patterns {
		isRight = isRight && p.match(pattern) != nil
	}
	if !isRight {
		p.t.Errorf("%v\nwant code %d and %s", p, code, strings.Join(patterns, " and "))
	}
}

// lacks checks that the output does not match a pattern.
func (p printed) lacks(pattern string) {
	p.t.Helper()
	if p.match(pattern) != nil {
		p.t.Errorf("%v\nwant no %s", p, pattern)
	}
}

// find returns the last group of a pattern in the output, whatever the exit code. Otherwise it ends
// the job.
func (p printed) find(pattern string) string {
	p.t.Helper()
	found := p.match(pattern)
	if found == nil {
		p.t.Fatalf("%v\nwant %s", p, pattern)
	}
	return found[len(found)-1]
}

// decode reads standard output as JSON, whatever the exit code.
func (p printed) decode(v any) {
	p.t.Helper()
	if err := json.Unmarshal([]byte(p.Out), v); err != nil {
		p.t.Fatalf("%v\n%v", p, err)
	}
}
