// Package process has the code that runs nodes and gateways, and connects them to their host: the
// local clusters of tidelock up (supervisor) and tidelock dev (devcluster), the gateway (front),
// systemd, the health check of a container, and the queue of log lines (logqueue).
package process
