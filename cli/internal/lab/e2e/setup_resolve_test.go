package e2e

// machineRestoreJob restores machines from the URL that the nodes back up to, before and after a
// recovery of shop.
func machineRestoreJob(s *site) {
	const url, three = "file:///mnt/backups", `^(.*"total".*\n){3}$`
	h := s.entrance
	archived := func(machine, pattern string) {
		h.await(pattern, "raft-client export orders --from %s --on-machine %s --at latest", url, machine)
	}
	h.placeOrders()
	archived("shop", three)
	h.run("raft-client machine restore till %s --of shop", url).is(`OK machine=till .* of=shop `)
	archived("till", three)
	h.run("raft-client machine drop till --confirm till").ok()
	h.await(`OK machine=till .* of=till `, "raft-client machine restore till %s", url)
	h.run("raft-client export orders --on-machine till").is(three)
	h.run("raft-client machine drop till --confirm till").ok()
	h.await(`^gone`, "raft-client machine list | grep till || echo gone")

	machineLostMajorityJob(s)
	h.run(`echo '{"id":4,"order":{"total":5}}' | %s import - --command place`, onShop).ok()
	const four = `^(.*"total".*\n){4}$`
	archived("shop", four)
	h.run("raft-client machine restore copy %s --of shop", url).is(`OK machine=copy .* of=shop `)
	h.run("raft-client export orders --on-machine copy").is(four)
}
