package httpapi

import (
	"bytes"
	"cmp"
	"fmt"
	"net/http"
	"net/netip"
	"runtime/pprof"
	"strconv"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/sleep"
	"github.com/tidelock-raft/tidelock/transport/api"
)

// Types of content.
const (
	jsonType    = "application/json"
	textType    = "text/plain; charset=utf-8"
	metricsType = "text/plain; version=0.0.4; charset=utf-8"
	profileType = "application/octet-stream"
)

// reportBytes is counted while the monitor builds an answer.
const reportBytes = 256 << 10

// Monitor has the methods of plugins.Monitor whose results the API serves.
type Monitor interface {
	// Metrics returns the answer to /metrics.
	Metrics() ([]byte, error)
	// Log returns the answer to /v1/debug/log.
	Log() ([]byte, error)
	// Settings returns the answer to /v1/debug/config.
	Settings() ([]byte, error)
}

// recentOf returns the samples of the last hour, which package plugins/monitor keeps.
func recentOf(m Monitor) ([]byte, error) {
	if m, ok := m.(interface{ Recent() ([]byte, error) }); ok {
		return m.Recent()
	}
	return nil, problem(http.StatusNotFound, "no_route", "this server keeps no recent metrics")
}

// report returns a handler that sends the result of a method of the monitor.
func report(contentType string, method func(Monitor) ([]byte, error)) func(*exchange) error {
	return func(x *exchange) error {
		if err := x.checkMonitor(); err != nil {
			return err
		}
		body, err := method(x.server.node.Monitor)
		if err != nil {
			return err
		}
		return x.sendDocument(contentType, body)
	}
}

// checkMonitor returns an error if there is no monitor, or no memory for an answer.
func (x *exchange) checkMonitor() error {
	if x.server.node.Monitor == nil {
		return problem(http.StatusNotFound, "no_route",
			"no route %s: this program has not set server.Config.Monitor", x.request.URL.Path)
	}
	return x.hold.Overdraw(reportBytes, 0) // metrics matter most under load
}

// profile sends a profile, with the names and parameters that go tool pprof expects. Importing
// net/http/pprof instead would add routes to the http.DefaultServeMux of every program.
func (x *exchange) profile() error {
	from, _ := netip.ParseAddrPort(x.request.RemoteAddr)
	if !from.Addr().IsLoopback() && !x.server.service.Status().Access {
		return problem(http.StatusForbidden, core.CodeForbidden,
			"without access control, profiles are served to loopback addresses only")
	}
	if err := x.checkMonitor(); err != nil {
		return err
	}
	var body bytes.Buffer
	name, contentType := x.request.PathValue("profile"), profileType
	debug, err := x.numberParameter("debug", "0", 0, 2)
	switch {
	case err != nil:
	case name == "profile":
		err = x.profileProcessors(&body)
	case name == "heap", name == "allocs", name == "goroutine":
		err = pprof.Lookup(name).WriteTo(&body, debug)
		if debug > 0 {
			contentType = textType
		}
	default:
		err = problem(http.StatusNotFound, "no_route",
			"no profile %q; profiles: profile, heap, allocs, goroutine", name)
	}
	if err != nil {
		return err
	}
	return x.sendDocument(contentType, body.Bytes())
}

// profileProcessors writes a CPU profile. It ends early if the client is gone.
func (x *exchange) profileProcessors(body *bytes.Buffer) error {
	seconds, err := x.numberParameter("seconds", "30", 1, int(api.MaxTimeout/time.Second))
	if err != nil {
		return err
	}
	if err := pprof.StartCPUProfile(body); err != nil {
		return fmt.Errorf("%w: %w", core.ErrBusy, err)
	}
	defer pprof.StopCPUProfile()
	_ = sleep.For(x.request.Context(), time.Duration(seconds)*time.Second)
	return nil
}

// numberParameter returns a parameter of the URL that is an integer from least to most.
func (x *exchange) numberParameter(name, usual string, least, most int) (int, error) {
	text := cmp.Or(x.params.Get(name), usual)
	n, err := strconv.Atoi(text)
	if err != nil || n < least || n > most {
		return 0, api.Malformed("%s is %q, want %d to %d", name, text, least, most)
	}
	return n, nil
}
