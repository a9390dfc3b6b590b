package scripting

// Webhooks returns the webhooks that the routes of the running script name, in ascending order. It
// may be called from any goroutine.
func (m *Machine) Webhooks() []string { return m.installed.Load().webhooks() }

// WebhooksAfter is ServicesAfter for the webhooks of the script.
func (m *Machine) WebhooksAfter(command []byte) []string {
	return m.installedAfter(command, "webhook").webhooks()
}

func (i *installedScript) webhooks() []string {
	if i == nil || i.routes == nil {
		return nil
	}
	return i.routes.Webhooks()
}
