package e2e

import (
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
)

// The jobs of docs/operate/machines.md, tenants.md, capacity.md, explore.md, undo.md, backups.md,
// and erasing-data.md.

// onShop begins a line of raft-client for the machine shop.
const onShop = "RAFT_ON_MACHINE=shop raft-client"

// wantReplicas checks the hosts of a machine, in its list and on their nodes.
func (s *site) wantReplicas(machine string, want ...*computer) {
	s.t.Helper()
	got := s.replicas(machine)
	for _, h := range s.hosts {
		if slices.Contains(got, h) != slices.Contains(want, h) {
			s.t.Errorf("node %d has a replica of %s: %t, want the opposite",
				h.id, machine, slices.Contains(got, h))
		}
	}
	for _, h := range want {
		s.desk.await(fmt.Sprintf(`(?m)^%d .*(leader|follower)`, h.id), "raft-client machine describe %s",
			machine)
	}
}

func machinesJob(s *site) {
	h := s.entrance
	s.wantReplicas("shop", s.founder, s.voter, s.spare)
	h.run("raft-client machine create locks --script kv --replicas 1").
		is(`^OK machine=locks replicas=\d\n`)
	h.run("raft-client machine set locks --replicas 3").ok()
	h.run("raft-client machine list 'lo*' --script kv --sort size --limit 10 --summary").
		is(`(?m)^locks +ready +\d +\d,\d,\d `, `1 of 3 machines`)
	h.run("raft-client machine list --node %d", h.id).lacks(`shop`)
	h.await(fmt.Sprintf(`leader=%d `, s.spare.id),
		"raft-client cluster transfer %d --on-machine shop; "+
			"raft-client cluster health --on-machine shop", s.spare.id)

	h.run("raft-client cluster drain 1 --plan").is(`shop`)
	h.run("raft-client cluster drain 1").ok()
	s.wantReplicas("shop", s.entrance, s.voter, s.spare)
	s.wantReplicas("locks", s.entrance, s.voter, s.spare)
	h.run("raft-client cluster drain 1 --cancel").ok()
	h.run("raft-client cluster rebalance").ok()
	h.run("raft-client machine list --node 1").is(`shop|locks`)
	h.run("raft-client machine drop locks --confirm locks").is(`^OK dropped=locks`)
	h.run("raft-client get x --on-machine locks").exits(exit.Failed, `no_machine`)
	s.awaitNoFinding()
}

func tenantsJob(s *site) {
	d := s.desk
	d.run("raft-client machine create tenant-template --script shop.lua --max-size 64MiB").ok()
	d.run("raft-client user add backend --no-password").ok()
	d.run("raft-client role grant backend provision --on-machine 'tenant-*' --like " +
		"tenant-template").ok()
	d.run("raft-client role grant backend write --on-machine 'tenant-*'").ok()
	asBackend := fmt.Sprintf("TOKEN=%s; %s", d.run("raft-client token create backend").ok(),
		curlAsRoot)
	const machines = "https://db.example.org:8101/v1/machines"
	d.run(`%s -X PUT -d '{"like":"tenant-template"}' %s/tenant-1`, asBackend, machines).
		is(`"created":true`)
	d.run(`%s -d [30] %s/tenant-1/commands/deposit`, asBackend, machines).ok()
	d.run("raft-client machine create tenant-2 --like tenant-template").is(`created=true`)

	d.run("sed -i 's/version = 1/version = 2/' shop.lua").ok()
	d.run("raft-client script push shop.lua --on-machine 'tenant-*'").
		is(`(?s)(changed +version=2.*){3}`)
	d.run("raft-client script show --on-machine tenant-2").is(`\bv?2\b`)
	d.run("raft-client machine list --script shop --version '<2'").is(`^NAME.*\nshop .*\n$`)
	d.run("raft-client query funds --on-machine 'tenant-*'").
		is(`^tenant-1 +30\ntenant-2 +0\ntenant-template +0\n`)
	d.run("raft-client cluster snapshot save tenant-1.snap --on-machine tenant-1").ok()
	d.run("raft-client cluster snapshot inspect tenant-1.snap").is(`shop`)
	d.run("raft-client machine set tenant-1 --nodes 2,3,4").ok()
	s.wantReplicas("tenant-1", s.host(2), s.host(3), s.host(4))
	d.run("%s -X DELETE %s/tenant-1", asBackend, machines).ok()
	d.run("raft-client machine list 'tenant-*'").lacks(`tenant-1`)
}

// rollbackJob takes back a push from tenants, of which two have signed up after it. The user has
// only the rights that a deploy needs.
func rollbackJob(s *site) {
	d := s.desk
	const write = `printf '%%s\n' '---@type tidelock.Map<%s>' ` +
		`'local prices = state.map("prices", { checked = true })' ` +
		`'return { name = "prices", version = %d, %s' ` +
		`'commands = { set = function(item, euros) prices:set(item, %s) end },' ` +
		`'queries = { get = function(item) return prices:get(item) end } }' >prices.lua`
	d.run(write, "integer", 1, "", "euros").ok()
	d.run("raft-client machine create tenant-template --script prices.lua").ok()
	d.run("raft-client machine create tenant-1 --like tenant-template").ok()
	const cents = `migrations = { { name = "cents", ` +
		`convert = { prices = function(euros) return { cents = euros * 100 } end }, ` +
		`revert = { prices = function(p) return p.cents / 100 end } } },`
	d.run(write, "{ cents: integer }", 2, cents, "{ cents = euros * 100 }").ok()
	d.run("raft-client script push prices.lua --on-machine 'tenant-*'").ok()
	for _, name := range []string{"tenant-1", "tenant-2", "tenant-3"} {
		d.run("raft-client machine create %s --like tenant-template", name).ok()
		d.run("raft-client call set tea 30 --on-machine %s", name).ok()
	}
	d.run("raft-client user add deploy --no-password").ok()
	d.run("raft-client role grant deploy admin --on-machine 'tenant-*'").ok()
	d.run("raft-client role grant deploy read --on cluster:status").ok()
	rollback := fmt.Sprintf("RAFT_TOKEN=%s raft-client script rollback",
		d.run("raft-client token create deploy").ok())

	d.run("%s --to 1 --plan --on-machine 'tenant-*'", rollback).is(`(?s)(ok +from=2 version=1.*){4}`)
	d.run("%s --on-machine tenant-3", rollback).is(`^OK version=1`)
	d.run("%s --to 1 --on-machine 'tenant-*'", rollback).is(`(?s)(changed +version=1.*){4}`)
	s.restartAll(same(""))
	d.run("raft-client query get tea --on-machine 'tenant-*'").is(`^(tenant-\d +30\n){3}`)
}

// rolloutJob checks and pushes a version that crashes, as a user with rights on the tenants.
func rolloutJob(s *site) {
	d := s.desk
	write := func(name string, version int, body string) {
		d.run(`echo 'return { name = "%s", version = %d, commands = { put = function() end }, `+
			`queries = { get = function() %s end } }' >app.lua`, name, version, body).ok()
	}
	write("app", 1, "return 1")
	d.run("raft-client machine create tenant-template --script app.lua").ok()
	d.run("for n in 1 2 3; do raft-client machine create tenant-$n --like tenant-template; done").ok()
	d.run("raft-client query get --on-machine tenant-3").ok()
	d.run("raft-client user add deploy --role admin --on-machine 'tenant-*' --no-password").ok()
	d.run("raft-client role grant deploy read --on cluster:status").ok()
	d.run("raft-client token create deploy >deploy.token").ok()
	const deploy = "raft-client script %s --token-file deploy.token --on-machine %s"

	write("other", 2, "return 1")
	d.run(deploy, "check app.lua", "tenant-template").exits(exit.Refused, `--force`)
	write("app", 2, `error("broken")`)
	d.run(deploy, "check app.lua", "'tenant-*'").is(`(?s)(ok +from=1 version=2.*){4}`)
	d.run(deploy, "cancel", "tenant-1").is(`^OK builds=0`)
	d.run(deploy, "push app.lua", "tenant-3").is(`^OK version=2`)
	d.run("for n in 1 2 3 4 5 6; do raft-client query get --on-machine tenant-3; done; true").ok()
	d.run(deploy, "push app.lua", "'tenant-*'").
		exits(exit.Unhealthy, `tenant-3 +unhealthy .* in 6 of 6 calls`)
	d.run(deploy, "push app.lua --except tenant-3", "'tenant-*'").is(`(?s)(changed +version=2.*){3}`)
}

// timeZonesJob installs newer zone rules in all machines, and then creates one like another.
func timeZonesJob(s *site) {
	h := s.entrance
	h.run("mkdir -p zones/Europe && cp /usr/share/zoneinfo/Europe/London zones/Europe/Berlin").ok()
	h.run("raft-client timezones update zones --release 2099a --all").ok()
	h.run("raft-client timezones show --all").is(`default.*2099a`, `shop.*2099a`)
	h.run("raft-client machine create tenant-1 --like shop").ok()
	h.run("raft-client timezones show --on-machine tenant-1").is(`2099a`)
}

// capacityJob fills a machine to its size limit, and gives the nodes a limit of memory.
func capacityJob(s *site) {
	h := s.entrance
	h.run("raft-client machine create bulk --script kv --max-size 1MiB").ok()
	h.run("head -c 600000 /dev/zero | tr '\\0' x >value").ok()
	h.run("raft-client put a --file value --on-machine bulk").ok()
	h.run("raft-client put b --file value --on-machine bulk").exits(exit.Failed, `machine-full`)
	h.run("raft-client machine set bulk --max-size 256MiB").is(`^OK machine=bulk max-size=256MiB`)
	h.run("raft-client put b --file value --on-machine bulk").is(`^OK`)
	s.restartAll(same("--memory-limit 1GiB"))
	h.run(`raft-client status --output json | grep -o '"memory":{[^}]*}'`).
		is(`^(.*"limit_bytes":1073741824.*\n){4}$`)
}

// placeOrders writes three orders to shop.
func (c *computer) placeOrders() {
	c.site.t.Helper()
	c.run(`printf '{"id":%%d,"order":{"total":%%d}}\n' 1 30 2 12 3 8 >orders.jsonl`).ok()
	c.run("%s import orders.jsonl --command place", onShop).is(`^OK rows=3 `)
}

func exploreJob(s *site) {
	h := s.entrance
	h.placeOrders()
	h.run("%s describe", onShop).is(`place`, `funds`)
	h.run("%s script eval 'orders:get(2)'", onShop).is(`^{"total":12}`)
	for _, replica := range s.replicas("shop") {
		h.await(`^3\n`, "%s script eval 'orders:len()' --read stale --target %d --timeout 2s",
			onShop, replica.id)
	}
	h.run("%s export orders", onShop).is(`^(.*"total".*\n){3}$`)
	h.run("%s log explain --collection orders --key 2", onShop).is(`place\(2, `)
	s.desk.run(`%s -d '{"source":"return orders:keys()"}' %s/eval`, curlAsRoot, shopAtNodes).
		is(`"value":\[1,2,3]`)
	s.desk.run(`%s -G %s/state/orders --data-urlencode 'where=[["total","<","10"]]'`,
		curlAsRoot, shopAtNodes).
		is(`"rows":\[\[3,{"total":8}]]`)
	h.run("raft-client log audit").is(`orders:get\(2\)`)
}

// undoJob takes a deletion back, and reads the state before it.
func undoJob(s *site) {
	h := s.entrance
	h.placeOrders()
	entry := h.run("%s call cancel 2", onShop).find(`index=(\d+)`)
	h.run("raft-client log blame 2 --collection orders --on-machine shop").
		is(`\(deleted\) +` + entry + ` `)
	h.run("raft-client log show --since 30m --on-machine shop").is(`(?m)^` + entry + ` .*cancel 2`)
	h.run("raft-client query order 2 --before %s --on-machine shop", entry).is(`"total":12`)
	h.run("raft-client export orders --before %s --on-machine shop", entry).is(`^(.*"total".*\n){3}$`)
	s.desk.run("raft-client script eval 'orders:len()' --before %s --from prod --on-machine shop",
		entry).is(`^3\n`)
	h.run("raft-client log undo %s --on-machine shop", entry).is(`Nothing was changed`)
	back := h.run("raft-client log undo %s --on-machine shop --confirm", entry).
		find(`to take this back: (.*)`)
	h.run("%s query order 2", onShop).is(`"total":12`)
	h.run("%s", back).is(`^undo 1 call of @undo`)
	h.run("raft-client status --on-machine shop | tail -1").is(`retained|back|log`)
}

// archivedUndoJob undoes a deletion that only the archived log has. The purge stands for the
// passing of --history.
func archivedUndoJob(s *site) {
	h := s.entrance
	h.placeOrders()
	h.awaitArchived("shop", 3)
	entry := h.run("%s call cancel 2", onShop).find(`index=(\d+)`)
	h.run("%s log purge --confirm", onShop).ok()
	h.run("%s log blame %s 2 --collection orders", onShop, backupURL).is(`\(deleted\) +` + entry + ` `)
	h.run("%s log undo %s %s", onShop, backupURL, entry).is(`Nothing was changed`)
	h.run("%s log undo %s %s --confirm", onShop, backupURL, entry).is(`OK restored=[1-9]`)
	h.run("%s query order 2", onShop).is(`"total":12`)

	for line, want := range map[string]string{
		"blame 2 --collection orders --to " + entry: `\(deleted\) +` + entry + ` `,
		"show --from " + entry:                      `(?m)^` + entry + ` .*cancel 2`,
		"explain " + entry:                          `cancel`,
		"undo " + entry:                             `^undo 1 call of cancel`,
	} {
		advised := h.run("raft-client log %s --on-machine shop 2>&1 || true", line).
			find(`further back: (.*)`)
		h.run("%s", advised).is(want)
	}
}

// purgeJob removes a deleted value from the disks of all hosts.
func purgeJob(s *site) {
	h := s.entrance
	h.run("%s call place 1 ann@example.org && %[1]s call cancel 1", onShop).ok()
	h.run("raft-client put user ann@example.org && raft-client del user").ok()
	h.run("raft-client log purge --on-machine shop").is(`(?s)(\nshop +\d.*){3}`)
	h.run("raft-client log purge --all --confirm").is(`^OK machines=2 replicas=7\n`)
	for _, each := range s.hosts {
		each.run("grep -rl ann@example.org /var/lib/tidelock || echo gone").is(`^gone`)
	}
}

func backupsJob(s *site) {
	h := s.entrance
	h.placeOrders()
	h.run("raft-client cluster snapshot save monday.tar --all").is(`^OK file=monday.tar machines=2 `)
	h.run("raft-client cluster snapshot inspect monday.tar").
		is(`all checksums are correct`, `machine +shop: `)
	h.run("tar xf monday.tar && raft-client export orders --snapshot machines/shop.snap").
		is(`^(.*"total".*\n){3}$`)
	s.desk.run("raft-client cluster snapshot save - --all | tar t").is(`machines/shop.snap`)
	h.run("raft-client cluster snapshot save shop.snap --on-machine shop --from %d", s.spare.id).
		is(fmt.Sprintf(`^OK.* node=%d `, s.spare.id))
}

func scheduledBackupsJob(s *site) {
	h := s.entrance
	h.placeOrders()
	h.await(`"name":"[^"]*snap"`, "raft-client status --output json --on-machine shop")
	h.await(`"archive":{"index":[1-9]`, "raft-client status --output json --on-machine shop")
	h.await(`"hello"`, "raft-client export kv --from file:///mnt/backups --at latest")
	h.await(`^(.*"total".*\n){3}$`,
		"raft-client export orders --from file:///mnt/backups --on-machine shop --at latest")
	s.awaitNoFinding()
}

// backupOutageJob restarts the nodes while the service that gives their role's credentials is down.
func backupOutageJob(s *site) {
	url := s.serve(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.WriteHeader(http.StatusServiceUnavailable)
	}))
	for _, h := range s.hosts {
		h.program = strings.Join([]string{
			"SSL_CERT_FILE=/etc/tidelock/ca.pem", "AWS_ENDPOINT_URL=" + url, "AWS_REGION=us-east-1",
			"AWS_EC2_METADATA_SERVICE_ENDPOINT=" + url, "AWS_EC2_METADATA_DISABLED=false", "raft-node",
		}, " ")
	}
	s.restartAll(same("--backup s3://bucket/prefix"))
	s.entrance.awaitFinding("backup_fails")
}
