package diagnose

import (
	"cmp"
	"slices"
	"strings"

	"github.com/tidelock-raft/tidelock/core"
)

// Reader says what the commands of findings need on the host of the one who reads them.
type Reader struct {
	// Flags returns the flags, each as --name=value, that a command needs beside --endpoints with
	// these addresses, because that flag turns off a context and the configuration file. An address
	// may be a placeholder.
	Flags func(addresses []string) []string
	// Curl, if set, returns the command that gets a route of the HTTP API at an endpoint. A token
	// is the placeholder TOKEN.
	Curl func(endpoint, path string) []string
	// HasMachine means that a command without --on-machine does not act on the default machine.
	HasMachine bool
}

// AdviseFor sets the reader of the findings. Without one, that is somebody on the host of a node.
func (v *View) AdviseFor(r Reader) { v.reader = &r }

// NoteInspected notes that the reader has had the data directory of a node checked for this report.
func (v *View) NoteInspected(id core.NodeID) { v.inspected = append(v.inspected, id) }

// fitToReader adds to the commands of a finding the flags that its reader needs.
func (v *View) fitToReader(f *Finding) {
	reader := cmp.Or(v.reader, &Reader{Flags: v.hostFlags})
	f.rewrite(func(c []string) []string {
		if reader.HasMachine && actsOnMachine(c) && !slices.Contains(c, "--on-machine") {
			c = append(c, "--on-machine", "default")
		}
		at := slices.Index(c, "--endpoints")
		if at < 0 || at+1 == len(c) {
			return c
		}
		addresses := strings.Split(c[at+1], ",")
		for i, endpoint := range addresses {
			addresses[i] = endpoint[strings.Index(endpoint, "=")+1:]
		}
		isForTLS := func(word string) bool { return strings.HasPrefix(word, "--tls") }
		return append(slices.DeleteFunc(c, isForTLS), reader.Flags(addresses)...) // a witness has its own
	})
}

// curl returns the step in which the reader gets a route of the HTTP API at an endpoint.
func (v *View) curl(endpoint, path string) Step {
	s := run("curl %s", endpoint+path)
	if v.reader != nil && v.reader.Curl != nil {
		s.Command = v.reader.Curl(endpoint, path)
	}
	if slices.Contains(s.Command, "Authorization: Bearer TOKEN") {
		s.Fill = []string{"TOKEN"}
	}
	return s
}

// hostFlags is Reader.Flags for a client on the host of a node.
func (v *View) hostFlags([]string) (flags []string) {
	if v.source == nil {
		return nil
	}
	own := v.source.Node.Status.Flags
	if own["api.tls.cert"] == "" || own["api.tls.mode"] == "optional" {
		return nil
	}
	flags = []string{"--tls"}
	if ca := cmp.Or(own["transport.tls.ca"], own["api.tls.ca"]); ca != "" {
		flags[0] = "--tls.ca=" + ca
	}
	if own["api.tls.mode"] == "mutual" {
		flags = append(flags, "--tls.cert="+own["api.tls.cert"], "--tls.key="+own["api.tls.key"])
	}
	if d := v.source.Node.discovery(); d != nil && len(d.Names) > 0 {
		if host, _, ok := splitAddress(d.Names[0]); ok {
			flags = append(flags, "--tls.name="+host)
		}
	}
	return flags
}
