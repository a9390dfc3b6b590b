package supervisor

import (
	"fmt"
	"os"
	"testing"

	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
)

func TestChildReportsItsError(t *testing.T) {
	const problem = "the flag is odd\nTry: another"
	if os.Getenv(supervisedVariable) != "" { // this is the child
		fmt.Println(`{"code":1}`)
		os.Exit(int(exit.Of(ReportingError(exit.Usagef(problem)))))
	}
	c, dir := new(child), t.TempDir()
	reports, err := c.start(Place{ID: 1, Args: []string{"-test.run=^" + t.Name() + "$"}}, dir)
	if err != nil {
		t.Fatal(err)
	}
	defer c.process.log.Close()
	last := c.process.watch(reports, func(s *State) { t.Errorf("got %+v, want no running state", s) })
	if last.Problem != problem || last.Code != exit.Usage {
		t.Errorf("got %+v, want the problem %q and the code %d", last, problem, exit.Usage)
	}
	if log, err := os.ReadFile(LogPath(dir, 1)); string(log) != `{"code":1}`+"\n" {
		t.Errorf("the log has %q, %v; want only the other output", log, err)
	}
}
