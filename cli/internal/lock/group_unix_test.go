//go:build unix

package lock

import (
	"bufio"
	"fmt"
	"io"
	"os"
	"os/exec"
	"runtime"
	"syscall"
	"testing"
	"time"
)

// partVariable makes TestNothingOutlivesTheJob the command of a job.
const partVariable = "LOCK_TEST_PART"

// actAsCommand starts a child that shares its output, and ends when its input does.
// part says which of the two begins a process group.
func actAsCommand(part string) {
	if part == "command" && syscall.Setpgid(0, 0) != nil {
		os.Exit(1)
	}
	child := exec.Command("sleep", "600")
	child.SysProcAttr = &syscall.SysProcAttr{Setpgid: part == "child"}
	if child.Stdout = os.Stdout; child.Start() != nil {
		os.Exit(1)
	}
	fmt.Println("ready")
	_, _ = io.Copy(io.Discard, os.Stdin)
	syscall.Exit(0)
}

func TestNothingOutlivesTheJob(t *testing.T) {
	if part := os.Getenv(partVariable); part != "" {
		actAsCommand(part)
	}
	parts := []string{"none", "command"}
	if runtime.GOOS == "linux" {
		parts = append(parts, "child")
	}
	for name, end := range map[string]func(g *group, input io.Closer){
		"the command ends":          func(g *group, input io.Closer) { input.Close(); g.wait() },
		"this process is killed":    func(g *group, _ io.Closer) { g.deadlines.(io.Closer).Close() },
		"this process is suspended": func(g *group, _ io.Closer) { g.killAfter(time.Millisecond) },
	} {
		for _, part := range parts {
			command := exec.Command(os.Args[0], "-test.run=^TestNothingOutlivesTheJob$")
			command.Env = append(os.Environ(), partVariable+"="+part)
			input, _ := command.StdinPipe()
			r, w, err := os.Pipe()
			if err != nil {
				t.Fatal(err)
			}
			command.Stdout = w
			g, err := start(command, io.Discard)
			if w.Close(); err != nil {
				t.Fatal(err)
			}
			g.killAfter(time.Hour)
			_ = r.SetReadDeadline(time.Now().Add(time.Minute))
			output := bufio.NewReader(r)
			if line, err := output.ReadString('\n'); line != "ready\n" {
				t.Fatalf("got %q, %v", line, err)
			}
			end(g, input)
			if _, err := io.ReadAll(output); err != nil {
				t.Errorf("%s, new group by %s: a process is left: %v", name, part, err)
			}
			g.kill()
			g.wait()
			r.Close()
		}
	}
}
