package client

// HoldLock locks the endpoints of a client, until the function that it returns is called.
func HoldLock(c *Client) (unlock func()) {
	c.mu.Lock()
	return c.mu.Unlock
}
