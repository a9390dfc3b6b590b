package client

// HoldLock locks the endpoints of a client, until the function that it returns is called.
func HoldLock(c *Client) (unlock func()) {
	c.mu.Lock()
	return c.mu.Unlock
}

// RecoveryTime is how long a slow transfer may pause.
const RecoveryTime = recoveryTime

// MaxIdleMachines bounds the machines without a view that a client keeps.
const MaxIdleMachines = maxIdleMachines

// ViewedMachines returns the number of machines that a client keeps for its views.
func ViewedMachines(c *Client) int {
	c.views.mu.Lock()
	defer c.views.mu.Unlock()
	return len(c.views.byName)
}
