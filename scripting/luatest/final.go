package luatest

import (
	"fmt"
	"net/http"
	"slices"

	"github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/scripting/lua"
	"github.com/tidelock-raft/tidelock/scripting/value"
)

// Final returns the statuses that the field final of the file lists for a service. It stands for
// the key final of a node's configuration.
func (f *File) Final(service string) []int { return slices.Clone(f.final[service]) }

// isFinal reports whether a node would pass a status of a service to the script.
func (f *File) isFinal(service string, status int) bool {
	return scripting.IsFinalStatus(status) || slices.Contains(f.final[service], status)
}

// readFinal reads the field final of the table that the file returned.
func (s *suite) readFinal(v lua.Value) {
	const form = "final must list statuses from 300 to 599 by service, like { payments = { 409 } }"
	if v.Table() == nil {
		s.refuse(form)
		return
	}
	for name, list := range v.Table().All {
		if !name.IsString() || !slices.Contains(s.file.declared, name.Text()) {
			s.refuse("final has a field %s; the script declares no such service", s.shown(name))
			continue
		}
		if list.Table() == nil {
			s.refuse(form)
			continue
		}
		for _, status := range list.Table().All {
			n, whole := value.Integer(status.Float())
			if !status.IsNumber() || !whole || n < 300 || n > 599 {
				s.refuse("%s; got %s", form, s.shown(status))
			}
			s.final[name.Text()] = append(s.final[name.Text()], int(n))
		}
	}
}

// checkStatus checks the status that t.answer gives to a call. One that no node would pass on is an
// error, or a warning if earlier releases have accepted it.
func (r *run) checkStatus(c *scripting.OutsideCall, v lua.Value) int {
	n, whole := value.Integer(v.Float())
	status, isStatus := int(n), v.IsNumber() && whole && n >= 200 && n <= 599
	switch {
	case isStatus && r.suite.file.isFinal(c.Service, status):
	case isStatus && (!c.Request.IsZero() || status == 407 || status == 421 || status == 425):
		advice := "Give the request a deadline with within"
		if c.Deadline != 0 {
			advice = "Let the request time out with t.advance"
		}
		r.warn("t.answer: a node does not give the status %d to the script, but sends the request "+
			"again. %s, or list %[1]d in final, both in [service.%[3]s] and in this file", status, advice,
			c.Service)
	default:
		r.raise("t.answer: the status must be 2xx, 303, 304, or 4xx other than 401, 403, 408, 409 and "+
			"429, got %s; after others a request is sent again", r.shown(v))
	}
	return status
}

// hasBody reports whether HTTP lets the response to a request have a body.
func hasBody(r scripting.OutsideRequest, status int) bool {
	return r.Method != http.MethodHead && status != http.StatusNoContent &&
		status != http.StatusNotModified
}

// warn reports something that the running line of a test does, and no node would.
func (r *run) warn(format string, args ...any) {
	if report := r.suite.file.OnWarning; report != nil {
		report(r.frame.Where() + " " + fmt.Sprintf(format, args...))
	}
}
