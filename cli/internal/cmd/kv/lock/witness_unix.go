//go:build unix

package lock

import (
	"bufio"
	"fmt"
	"io"
	"os"
	"os/exec"
	"strconv"
	"syscall"
	"time"
)

// witnessScript prints the number of each signal that it gets, of those in its arguments. It
// answers a line with an empty one. A shell runs pending traps before its next command, so the
// answer follows all signals that were sent before the question.
const witnessScript = `for n; do trap "echo $n; got=1" "$n"; done
while :; do
	got=
	if read -r line; then echo; elif [ -z "$got" ]; then exit; fi
done`

// witnessTimeout bounds the wait for an answer of the witness.
const witnessTimeout = 5 * time.Second

// witness is an idle process in the process group of the front. A signal does not say whether it
// was sent to a process or to its group; if the witness has got it too, then so has the command.
type witness struct {
	process   *exec.Cmd // nil: there is none, and it has seen nothing
	questions io.Writer
	answers   *bufio.Scanner
	seen      map[syscall.Signal]bool
}

// startWitness returns a witness of signals. After an error, it is one that sees nothing.
func startWitness(signals []os.Signal) (*witness, error) {
	w := &witness{seen: map[syscall.Signal]bool{}}
	shell := exec.Command("/bin/sh", "-c", witnessScript, "lock-witness")
	for _, s := range signals {
		shell.Args = append(shell.Args, strconv.Itoa(int(s.(syscall.Signal))))
	}
	shell.Env = []string{}
	questions, err := shell.StdinPipe()
	if err != nil {
		return w, err
	}
	answers, err := shell.StdoutPipe()
	if err == nil {
		err = shell.Start()
	}
	if err != nil {
		return w, err
	}
	w.process, w.questions, w.answers = shell, questions, bufio.NewScanner(answers)
	if !w.ask() {
		return w, fmt.Errorf("%s does not answer", shell.Path)
	}
	return w, nil
}

// hasSeen reports whether the witness has got a signal since the last call for that signal.
func (w *witness) hasSeen(s syscall.Signal) bool {
	defer delete(w.seen, s)
	return w.process != nil && w.ask() && w.seen[s]
}

// ask updates seen, and reports whether the witness has answered. If not, it is closed.
func (w *witness) ask() bool {
	p := w.process.Process
	timer := time.AfterFunc(witnessTimeout, func() { _ = p.Kill() })
	defer timer.Stop()
	_ = p.Signal(syscall.SIGCONT)    // in case only the front was continued
	_, _ = fmt.Fprintln(w.questions) // after an error, there is no answer
	for w.answers.Scan() {
		n, err := strconv.Atoi(w.answers.Text())
		if err != nil {
			return true
		}
		w.seen[syscall.Signal(n)] = true
	}
	w.close()
	return false
}

func (w *witness) close() {
	if w.process != nil {
		_ = w.process.Process.Kill() // it may have ended
		_ = w.process.Wait()
		w.process = nil
	}
}
