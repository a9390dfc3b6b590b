//go:build unix

package lock

import (
	"fmt"
	"io"
	"os"
	"slices"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// pollTime is the pause between two searches for processes, and maxKillRounds their number.
const (
	pollTime      = 10 * time.Millisecond
	maxKillRounds = 500
)

// process is an entry in the system's list of processes.
type process struct {
	pid, parent int
	name        string
	isZombie    bool
	isMarked    bool // its environment has the mark; only set where orphans cannot be adopted
}

// family is the descendants of this process, whatever their group, session or environment.
type family struct {
	hasOrphans bool   // a descendant whose parent ends becomes a child of this process
	mark       string // NAME=VALUE in the environment, by which orphans are found otherwise
	strangers  []int  // children that this process had before, such as those of >(tee log)
	ended      *endedList
}

// adopt returns the family of the children that this process starts from now on.
func adopt(mark string) family {
	f := family{hasOrphans: adoptOrphans(), mark: mark, ended: &endedList{}}
	if mark != "" { // the keeper has no earlier children
		return f
	}
	for _, p := range listProcesses("") {
		if p.parent == os.Getpid() {
			f.strangers = append(f.strangers, p.pid)
		}
	}
	return f
}

// members returns the processes that have not ended, parents first.
func (f family) members() []process {
	return slices.DeleteFunc(f.search(), func(p process) bool { return p.isZombie })
}

// search returns the members and the zombies, which may still have threads.
func (f family) search() (found []process) {
	self, byParent := os.Getpid(), map[int][]process{}
	for _, p := range listProcesses(f.mark) {
		if p.isMarked || p.parent == self && !slices.Contains(f.strangers, p.pid) {
			found = append(found, p)
		} else {
			byParent[p.parent] = append(byParent[p.parent], p)
		}
	}
	for i := 0; i < len(found); i++ {
		found = append(found, byParent[found[i].pid]...)
		delete(byParent, found[i].pid) // the list is not atomic, so it may have a cycle
	}
	return found
}

// send ends all members by a signal. It returns how many it has reached, and how many it may not
// signal.
func (f family) send(s syscall.Signal) (reached, refused int) {
	for _, p := range f.search() {
		switch err := syscall.Kill(p.pid, s); {
		case p.isZombie:
		case err == nil:
			reached++
			f.ended.add(p.pid, p.name, unix.SignalName(s))
		case err == syscall.EPERM:
			refused++
		}
	}
	return reached, refused
}

// killOrphans ends the processes of a keeper that was killed, and names them. The kernel may have
// killed the command already, which is then a zombie child of this process; see commandAttributes.
func (f family) killOrphans(log io.Writer) {
	f.kill(log, func() bool { return len(f.members()) == 0 })
	for _, p := range f.search() {
		if p.isZombie && wasKilled(p.pid) {
			f.ended.add(p.pid, p.name, "SIGKILL")
		}
	}
	f.ended.print(log)
}

// wasKilled reaps a zombie if it is a child of this process, and reports whether SIGKILL ended it.
func wasKilled(pid int) bool {
	var status syscall.WaitStatus
	reaped, _ := syscall.Wait4(pid, &status, syscall.WNOHANG, nil)
	return reaped == pid && status.Signaled() && status.Signal() == syscall.SIGKILL
}

// kill sends SIGKILL until isEmpty, since processes may be started while others are killed. It
// warns of those that remain.
func (f family) kill(log io.Writer, isEmpty func() bool) {
	for range maxKillRounds {
		reached, refused := f.send(syscall.SIGKILL)
		if isEmpty() {
			return
		}
		if reached == 0 && refused > 0 {
			break
		}
		time.Sleep(pollTime)
	}
	var pids []int
	for _, p := range f.members() {
		pids = append(pids, p.pid)
	}
	fmt.Fprintf(log, "warning: processes of the command cannot be killed, and run on without the "+
		"lock: %v\n", pids)
}
