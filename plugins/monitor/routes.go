package monitor

// AttachRoutes adds the metrics of the port for routes, which collect reports at each scrape. It is
// called at most once.
func (m *Monitor) AttachRoutes(collect func(put func(name string, v float64, labels ...string))) {
	m.registry.MustRegister(collectFunc(func(s scrape) { collect(s.put) }))
}
