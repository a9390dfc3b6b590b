package httpapi

import (
	"context"
	"fmt"
	"strconv"
	"time"
)

// scrapeTime is the time that a scraper is taken to wait, unless it names a shorter one. It is the
// default of Prometheus.
const scrapeTime = 10 * time.Second

const findingsHeader = `# HELP tidelock_findings Findings of cluster why, as this node sees them.
# TYPE tidelock_findings gauge
`

// metrics sends the metrics of the monitor, and then the findings. These are not the monitor's,
// because the other nodes are asked with the credentials of the request.
func (x *exchange) metrics() error {
	if err := x.checkMonitor(); err != nil {
		return err
	}
	body, err := x.server.node.Monitor.Metrics()
	if err != nil {
		return err
	}
	if x.request.URL.Query().Get("findings") != "false" {
		body = x.appendFindings(body)
	}
	return x.sendDocument(metricsType, body)
}

// appendFindings appends the metric of the findings. It leaves the scraper time for the answer.
func (x *exchange) appendFindings(dst []byte) []byte {
	request, limit := x.request, scrapeTime
	seconds, err := strconv.ParseFloat(request.Header.Get("X-Prometheus-Scrape-Timeout-Seconds"), 64)
	if err == nil && seconds > 0 && seconds < limit.Seconds() {
		limit = time.Duration(seconds * float64(time.Second))
	}
	ctx, cancel := context.WithTimeout(request.Context(), limit*3/4)
	defer cancel()
	x.request = request.WithContext(ctx) // for the survey of the machines
	defer func() { x.request = request }()
	dst = append(dst, findingsHeader...)
	for _, c := range x.cluster().CountFindings(ctx) {
		dst = fmt.Appendf(dst, "tidelock_findings{cause=%q,severity=%q} %d\n", c.Cause, c.Severity,
			c.Findings)
	}
	return dst
}
