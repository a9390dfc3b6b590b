package e2e

import (
	"fmt"
	"slices"
	"syscall"

	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/core"
)

// The jobs of docs/operate/deploy.md and nodes.md.

// deployJob checks the configuration and the new cluster from a host.
func deployJob(s *site) {
	h := s.spare
	h.run("raft-node config check %s", configFile).is(`^OK`)
	h.run("raft-node config print %s", configFile).
		is(`(?m)^discover = db.example.org .*tidelock.ini:1$`)
	h.run("RAFT_CONFIG=%s tidelock ready", configFile).is()
	h.run("raft-node init --config %s", configFile).lacks(`^OK`)
	h.run("raft-client cluster health").is(`^OK committed leader=\d`)
	h.run("raft-client cluster status").is(`^3 voters, .*tolerates 1 failure`)
	for _, member := range s.hosts {
		h.run("raft-client cluster members").is(fmt.Sprintf(`(?m)^%d .* %s:9001`, member.id, member.name))
	}
	s.desk.useListedAddresses("status", ".[]", ".status.node")
	s.desk.useListedAddresses("cluster status", ".nodes[]", ".node")
	s.awaitNoFinding()
}

// useListedAddresses checks the rows in the JSON of a command: curl reaches each endpoint, and
// raft-client reaches the row's node at its dial. rows and id are filters of jq.
func (c *computer) useListedAddresses(command, rows, id string) {
	c.site.t.Helper()
	var listed []struct {
		Node           core.NodeID
		Endpoint, Dial string
	}
	c.run("raft-client %s --output json | jq '[%s | {node: %s, endpoint, dial}]'", command, rows, id).
		decode(&listed)
	if len(listed) != len(c.site.hosts) {
		c.site.t.Errorf("%s: got %v, want a row for each host", command, listed)
	}
	for _, row := range listed {
		c.run("curl -fsS --cacert certs/ca.pem https://%s/readyz", row.Endpoint).ok()
		c.run("RAFT_TOKEN=$TOKEN raft-client status --output json --tls.ca certs/ca.pem --endpoints %s"+
			" | jq '.[0].status.node'", row.Dial).is(fmt.Sprintf(`^%d\n$`, row.Node))
	}
}

// relativePathsJob uses a file that names the certificates beside it, from another directory.
func relativePathsJob(s *site) {
	h := s.voter
	h.run("sed -i 's|= /etc/tidelock/|= |' %s", configFile).ok()
	h.run("echo X-Key: a >/etc/tidelock/payer.headers").ok()
	h.run(`printf '[service.a]\nurl = https://desk\nheaders_file = payer.headers\n' >>%s`,
		configFile).ok()
	h.writeBy("raft-client call add $n --on-machine shop")
	h.run("raft-node config check %s", configFile).ok()
	h.restart()
}

func contextsJob(s *site) {
	s.names.set("db2.db.example.org", s.founder)
	d := s.desk
	d.run("raft-client context add prod --endpoints db2.db.example.org:8101 --force").ok()
	d.run("raft-client access status").is(`root`)
	d.run("echo $TOKEN | raft-client context add job --endpoints db.example.org:8101 " +
		"--tls.ca certs/ca.pem --token-stdin --on-machine shop").ok()
	d.writeBy("cd / && raft-client call add $n --context job")
	d.run("raft-client context list").is(`prod`, `job`)
	d.run("raft-client context show job").is(`db.example.org:8101`, `shop`)
	d.run("raft-client context show job").lacks(s.token)
	d.run("raft-client context use none").ok()
	d.run("raft-client get greeting --timeout 1s").exits(exit.Unavailable)
	d.run("raft-client context remove job && raft-client context use prod").ok()
	d.run("raft-client context list").lacks(`job`)
}

// nodeIDsJob names each node in the commands that take an id.
func nodeIDsJob(s *site) {
	for _, c := range []*computer{s.desk, s.entrance} {
		for _, h := range s.hosts {
			if got := c.statusIDs(fmt.Sprint("--target ", h.id)); !slices.Equal(got, []core.NodeID{h.id}) {
				s.t.Errorf("%s: status --target %d is that of the nodes %d", c.name, h.id, got)
			}
			c.run("raft-client cluster snapshot save %d.snap --from %[1]d --on-machine default", h.id).
				is(fmt.Sprintf(`^OK.* node=%d `, h.id))
			c.run("raft-client get greeting --read stale --target %d", h.id).is(`^hello\n`)
		}
	}
	s.lead(s.voter)
	s.desk.run("raft-client cluster resync 1").is(`^OK.* node=1\b`)
	s.awaitHealth()
	s.founder.stop()
	s.desk.run("raft-client status --target 1 --timeout 2s").exits(exit.Unavailable)
	s.founder.start()
}

// statusIDs returns the nodes that answer raft-client status, in order.
func (c *computer) statusIDs(flags string) (ids []core.NodeID) {
	c.site.t.Helper()
	var rows []struct{ Status *core.NodeStatus }
	p := c.run("raft-client status --output json %s", flags)
	p.is()
	if p.Code == exit.OK {
		p.decode(&rows)
	}
	for _, row := range rows {
		if row.Status != nil {
			ids = append(ids, row.Status.Node)
		}
	}
	slices.Sort(ids)
	return ids
}

// lateVolumesJob mounts the volumes of all hosts after their nodes have started.
func lateVolumesJob(s *site) {
	s.stopWriting()
	for _, h := range s.hosts {
		h.stop()
	}
	for _, h := range s.hosts {
		h.run("mv /var/lib/tidelock /var/lib/volume && mkdir /var/lib/tidelock").ok()
		h.start()
	}
	s.awaitLife()
	s.entrance.awaitFinding("waiting")
	for _, h := range s.hosts {
		h.run("mount --bind /var/lib/volume /var/lib/tidelock").ok()
	}
	s.entrance.run("raft-node init --config %s --timeout 10s", configFile).lacks(`^OK`)
	for _, h := range s.hosts {
		h.startAfterExit()
		h.run("ls /var/lib/tidelock | grep ^node").is(fmt.Sprintf(`^node%d\n$`, h.id))
	}
	if s.t.Failed() {
		s.t.FailNow()
	}
	s.awaitReadiness()
	s.startWriting()
}

// awaitReadiness waits until all nodes are ready. One that exits meanwhile is started again.
func (s *site) awaitReadiness() {
	s.t.Helper()
	for _, h := range s.hosts {
		h.awaitProbe("readyz")
	}
}

// join starts a node on a new host, and waits until it is a member.
func (s *site) join() *computer {
	s.t.Helper()
	h := s.addHost()
	h.start()
	h.identify()
	h.awaitProbe("readyz")
	return h
}

func growAndShrinkJob(s *site) {
	fifth := s.join()
	s.desk.await(`^5 voters, tolerates 2 failures`, "raft-client cluster status")
	s.desk.run("raft-client machine create locks --script kv").ok()
	s.desk.run("raft-client cluster rebalance").ok()
	s.desk.run("raft-client cluster remove %d %d --plan", s.spare.id, fifth.id).ok()
	s.desk.run("raft-client cluster remove %d %d", s.spare.id, fifth.id).is(`(?m)^OK`)
	for _, h := range []*computer{s.spare, fifth} {
		h.node.Stop(s.t)
		s.forget(h)
	}
	s.names.set(clusterName, s.entrance, s.voter, s.founder)
	s.desk.await(`^3 voters, tolerates 1 failure`, "raft-client cluster status")
	if got := len(s.replicas("shop")); got != 3 {
		s.t.Errorf("shop has %d replicas, want 3", got)
	}

	fifth.start() // a removed node joins again under a new id, once the name has its address
	fifth.await(`is not among those of --discover`, "curl -sk https://%s:8101/readyz", fifth.ip)
	s.names.add(clusterName, fifth)
	fifth.awaitProbe("readyz")
	s.desk.await(`(?m)^6 +learner .*`+fifth.name, "raft-client cluster members")
	fifth.identify()
	s.hosts = append(s.hosts, fifth)
}

// replaceHostJob removes a voter whose host is gone for good, and adds a host.
func replaceHostJob(s *site) {
	old := s.founder
	old.switchOff()
	s.entrance.await(fmt.Sprintf(`(?m)^%d +voter`, s.spare.id),
		"raft-client cluster remove %d >&2; raft-client cluster members", old.id)
	s.forget(old)
	s.names.set(clusterName, s.hosts...)
	if h := s.join(); h.id != 5 {
		s.t.Errorf("the new host has node %d, want 5", h.id)
	}
	s.awaitHealth()
	if got := len(s.replicas("shop")); got != 3 {
		s.t.Errorf("shop has %d replicas, want 3", got)
	}
}

// lostDiskJob starts a voter without its data. It gets its id and its replica of shop back.
func lostDiskJob(s *site) {
	h := s.founder
	h.destroy()
	h.start()
	h.identify()
	if h.id != 1 {
		s.t.Errorf("the empty host has node %d, want 1", h.id)
	}
	h.awaitProbe("readyz")
	s.awaitNoFinding()
}

// spareJob has the spare take the place of a silent voter.
func spareJob(s *site) {
	s.voter.node.Kill(s.t)
	s.desk.await(fmt.Sprintf(`(?m)^%d +voter`, s.spare.id), "raft-client cluster members")
	s.voter.start()
	s.desk.await(fmt.Sprintf(`(?m)^%d +learner`, s.voter.id), "raft-client cluster members")
	s.awaitNoFinding()
}

// zonesJob gives each host a zone, and changes the voters by commands.
func zonesJob(s *site) {
	s.restartAll(func(h *computer) string { return "--zone zone-of-" + h.name })
	for _, h := range s.replicas("shop") {
		s.desk.await(fmt.Sprintf(`(?m)^%d +zone-of-%s `, h.id, h.name),
			"raft-client machine describe shop")
	}
	s.desk.run("raft-client cluster promote %d", s.spare.id).ok()
	s.desk.run("raft-client cluster demote %d", s.founder.id).ok()
	s.desk.run("raft-client cluster members").
		is(fmt.Sprintf(`(?m)^%d +voter`, s.spare.id), `(?m)^1 +learner`)
}

// moveJob starts a node with its data under another host name and address.
func moveJob(s *site) {
	h := s.founder
	h.stop()
	former := *h
	h.name, h.ip = "moved", "10.9.0.99"
	h.run("hostname moved && ip address flush dev eth0 && ip address add %s/24 dev eth0", h.ip).ok()
	s.names.set(former.name)
	s.names.set(h.name, h)
	s.names.set(clusterName, s.entrance, s.voter, s.spare, h)
	h.start()
	s.desk.await(`(?m)^1 +voter .*moved:9001`, "raft-client cluster members")
	s.awaitNoFinding()
}

// destroy kills the node of a host, and deletes its data.
func (c *computer) destroy() {
	c.node.Kill(c.site.t)
	c.run("rm -r /var/lib/tidelock/*").ok()
}

// switchOff takes a host off the network without a word, and kills its node.
func (c *computer) switchOff() {
	c.run("ip link set eth0 down").ok()
	c.node.Kill(c.site.t)
}

// writeByEachClient writes through the name with each client, of which only the gateway is already
// running.
func (s *site) writeByEachClient() {
	s.t.Helper()
	s.desk.writeBy("raft-client call add $n --on-machine shop")
	s.desk.run("raft-client put greeting hello").is(`^OK`)
	s.founder.writeBy("raft-client call add $n --on-machine shop")
	s.desk.writeBy(`PYTHONDONTWRITEBYTECODE=1 PYTHONPATH="$SDK/python" python3 add.py $n`)
	s.desk.writeBy("NODE_EXTRA_CA_CERTS=certs/ca.pem node add.mjs $n")
	s.desk.writeBy(curlAsRoot + " -d [$n] " + shopAtGateway + "/commands/add")
	s.stopWriting()
	s.startWriting() // a new client in Go
}

// badHostJob returns a job in which the first host of the name goes bad, and all clients go on.
func badHostJob(strike func(s *site, h *computer) (mend func())) func(*site) {
	return func(s *site) {
		s.startGateway(s.founder, "--tls.ca /etc/tidelock/ca.pem")
		mend := strike(s, s.entrance)
		s.writeByEachClient()
		mend()
	}
}

func hostIsOff(_ *site, h *computer) (mend func()) {
	h.switchOff()
	return func() {
		h.run("ip link set eth0 up").ok()
		h.start()
	}
}

func nodeIsStopped(_ *site, h *computer) (mend func()) {
	h.stop()
	return h.start
}

func nodeHangs(s *site, h *computer) (mend func()) {
	h.node.Signal(s.t, syscall.SIGSTOP)
	return func() { h.node.Signal(s.t, syscall.SIGCONT) }
}

// hostIsCutOff loses the packets of a host to the other hosts, but not those to the desk.
func hostIsCutOff(s *site, h *computer) (mend func()) {
	for _, other := range s.hosts {
		h.run("ip neighbour replace %s lladdr 02:00:00:00:00:01 dev eth0 nud permanent", other.ip).ok()
	}
	return func() { h.run("ip neighbour flush dev eth0 nud permanent").ok() }
}

func nodeIsRemoved(s *site, h *computer) (mend func()) {
	s.desk.await(fmt.Sprintf(`(?m)^%d +voter`, s.spare.id),
		"raft-client cluster remove %d >&2; raft-client cluster members", h.id)
	s.forget(h)
	return func() {
		s.founder.awaitFinding("removed")
		h.node.Stop(s.t)
	}
}

// nameServerJob restarts a node and runs clients while the first of two name servers is silent.
func nameServerJob(s *site) {
	s.names.isFirstDown.Store(true)
	s.voter.stop()
	s.voter.start()
	s.desk.writeBy("raft-client call add $n --on-machine shop --timeout 30s")
	s.voter.awaitProbe("readyz")
	s.names.isFirstDown.Store(false)
}

// outsideJob checks the cluster from a computer that cannot resolve the hosts' own names, and so
// reaches neither the leader nor the voter that stops.
func outsideJob(s *site) {
	s.lead(s.founder)
	s.desk.run("raft-client cluster promote %d", s.spare.id).ok() // so that no exchange follows
	s.names.set(clusterName, s.voter, s.spare)
	s.names.hideHostsFrom(s.desk)
	s.awaitHealth()
	s.desk.writeBy("raft-client call add $n --on-machine shop")
	s.entrance.stop() // no report on shop misses it
	s.founder.awaitFinding("down")
	s.desk.run("raft-client cluster status").exits(exit.Unhealthy)
	s.entrance.start()
}

// strangerJob puts a separate cluster of one node at the address of a dead member. It has the same
// cluster name and certificate.
func strangerJob(s *site) {
	h := s.founder
	h.node.Kill(s.t)
	s.names.set(clusterName, s.entrance, s.voter, s.spare)
	alone := h.background("raft-node --id 1 --data own/node1")
	h.await(`^OK`, "RAFT_TOKEN= raft-client put a b --endpoints 127.0.0.1:8101")
	alone.Stop(s.t)
	h.run("sed '/^backup/d' %s >own.ini", configFile).ok()
	h.node = h.background("raft-node --config own.ini --insecure --data own --discover " + h.ip)
	h.awaitProbe("readyz")
	s.join()
	why := s.entrance.run("raft-client cluster why")
	why.exits(exit.Unhealthy, `error down: node 1 `)
	why.lacks(`other_history`)
	h.stop()
	h.start()
}
