package core

// WebhookStatus describes a webhook in the configuration of a node.
type WebhookStatus struct {
	Name     string   `json:"name"`
	Machines []string `json:"machines,omitempty"` // see access.Machines

	// SecretError says why the file of secrets cannot be used. The node keeps the earlier secrets.
	SecretError string `json:"secret_error,omitempty"`

	// Failures counts the requests with a missing or wrong signature or timestamp since the last
	// valid one. FailingMS is the time from the first to the last of them, and Error the reason for
	// the last. All are zero after an hour without a failure.
	Failures  int    `json:"failures,omitempty"`
	FailingMS int64  `json:"failing_ms,omitempty"`
	Error     string `json:"error,omitempty"`
}
