package diagnose

import (
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
)

func TestCommandsHaveTheFlagsOfTheirReader(t *testing.T) {
	nodes := healthyNodes()
	nodes[0].Status.Flags = map[string]string{"api.tls.cert": "/n.pem", "transport.tls.ca": "/ca.pem"}
	nodes[0].Status.Discovery = &core.DiscoveryStatus{Names: []string{"db:9000"}}
	echo := func(addresses []string) []string { return []string{"--for=" + addresses[0]} }
	for _, c := range []struct {
		reader        *Reader
		command, adds string
	}{
		{nil, "cluster why --endpoints 1=h:1", " --tls.ca=/ca.pem --tls.name=db"},
		{nil, "cluster resync 1", ""},
		{&Reader{Flags: echo}, "cluster why --endpoints 1=h:1", " --for=h:1"},
		{&Reader{Flags: echo, HasMachine: true}, "cluster resync 1", " --on-machine default"},
		{&Reader{Flags: echo, HasMachine: true}, "cluster resync 1 --on-machine a", ""},
		{&Reader{Flags: echo, HasMachine: true}, "cluster remove 1", ""},
	} {
		v := NewView(nodes)
		v.reader = c.reader
		var f Finding
		f.advise(Step{Act: actRun, Command: strings.Fields("tidelock " + c.command)})
		v.fitToReader(&f)
		if want := "tidelock " + c.command + c.adds; f.Next[0] != want {
			t.Errorf("got %s, want %s", f.Next[0], want)
		}
	}
}

func TestDirectoryThatWasCheckedIsNotToBeCheckedAgain(t *testing.T) {
	h := newHosting()
	h.kill(3)
	v := h.view()
	for _, isAdvised := range []bool{true, false} {
		_, text := adviceOn(v, "down")
		if strings.Contains(text, "why --data") != isAdvised || !strings.Contains(text, "--join") {
			t.Errorf("got %s, want a check: %t", text, isAdvised)
		}
		v.NoteInspected(3)
	}
}
