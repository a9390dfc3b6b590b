package e2e

import "fmt"

// backupURL is the location that the nodes of a site back up to.
const backupURL = "file:///mnt/backups"

// machineRestoreJob restores machines from the URL that the nodes back up to, before and after a
// recovery of shop.
func machineRestoreJob(s *site) {
	h := s.entrance
	h.placeOrders()
	h.awaitArchived("shop", 3)
	h.run("raft-client machine restore till %s --of shop", backupURL).is(`OK machine=till .* of=shop `)
	h.awaitArchived("till", 3)
	h.run("raft-client machine drop till --confirm till").ok()
	h.await(`OK machine=till .* of=till `, "raft-client machine restore till %s", backupURL)
	h.run("raft-client export orders --on-machine till").is(orderRows(3))
	h.run("raft-client machine drop till --confirm till").ok()
	h.await(`^gone`, "raft-client machine list | grep till || echo gone")

	machineLostMajorityJob(s)
	h.restoreFourthOrder()
}

// recoveredURLJob reads the URL after tidelock recover has given each machine a new history.
func recoveredURLJob(s *site) {
	h := s.entrance
	h.placeOrders()
	h.awaitArchived("shop", 3)
	h.await(`hello`, "raft-client export kv --from %s --at latest", backupURL)
	copiesJob(s)
	h.restoreFourthOrder()
	h.await(`(?m)^OK machines=3`, "tidelock restore %s --plan", backupURL)
	h.run("raft-client cluster snapshot inspect %s", backupURL).is(`which continues`)
}

// restoreFourthOrder adds an order to those of placeOrders, and finds it in a restored copy.
func (c *computer) restoreFourthOrder() {
	c.site.t.Helper()
	c.run(`echo '{"id":4,"order":{"total":5}}' | %s import - --command place`, onShop).ok()
	c.awaitArchived("shop", 4)
	c.run("raft-client machine restore copy %s --of shop", backupURL).is(`OK machine=copy .* of=shop `)
	c.run("raft-client export orders --on-machine copy").is(orderRows(4))
}

// awaitArchived waits until the location has a number of orders for a machine.
func (c *computer) awaitArchived(machine string, orders int) {
	c.site.t.Helper()
	c.await(orderRows(orders), "raft-client export orders --from %s --on-machine %s --at latest",
		backupURL, machine)
}

func orderRows(n int) string { return fmt.Sprintf(`^(.*"total".*\n){%d}$`, n) }
