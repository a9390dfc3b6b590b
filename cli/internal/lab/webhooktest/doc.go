// Package webhooktest sends webhooks to the port for routes that the Go libraries of Standard
// Webhooks and of Stripe have signed. It is a module of its own, so that Tidelock does not depend
// on these libraries.
package webhooktest
