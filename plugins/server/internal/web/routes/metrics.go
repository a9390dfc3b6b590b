package routes

import (
	"strconv"
	"sync/atomic"
)

// counts has the responses of a route by the first digit of their status, 2 to 5.
type counts [4]atomic.Uint64

func (c *counts) add(status int) { c[status/100-2].Add(1) }

// Collect reports the metrics of a server that was started. No client chooses a label.
func (s *Server) Collect(put func(name string, value float64, labels ...string)) {
	status := s.Status()
	put("route_connections", float64(status.Connections))
	put("route_connections_limit", float64(status.MaxConnections))
	idle, others := s.port.Evictions()
	put("route_evictions_total", float64(idle), "idle")
	put("route_evictions_total", float64(others), "active")
	put("route_overload_total", float64(status.Refused.Rate), "rate")
	put("route_overload_total", float64(status.Refused.Share), "share")
	put("route_overload_total", float64(status.Refused.Connections), "connections")
	for i := range s.refusals {
		put("route_refusals_total", float64(s.refusals[i].Load()), reasons[i].code)
	}
	for name, m := range s.machines {
		t := m.table.Load()
		if t == nil {
			continue
		}
		for pattern, c := range t.counts {
			for i := range c {
				if n := c[i].Load(); n > 0 {
					put("route_responses_total", float64(n), name, pattern, strconv.Itoa(i+2)+"xx")
				}
			}
		}
	}
}
