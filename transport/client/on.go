package client

import "context"

// On returns a client of a machine of the same cluster, with the configuration of c. Closing c
// closes that client too.
func (c *Client) On(machine string) (*Client, error) {
	config := c.config
	config.Machine, config.Endpoints, config.Seed = machine, c.Endpoints(), 0
	other, err := New(config)
	if err != nil {
		return nil, err
	}
	stop := context.AfterFunc(c.life, func() { _ = other.Close() })
	context.AfterFunc(other.life, func() { stop() })
	return other, nil
}
