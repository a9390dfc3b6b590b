package advice

import (
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/lab/faults"
	"github.com/tidelock-raft/tidelock/cli/internal/lab/whole"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
	"github.com/tidelock-raft/tidelock/plugins/server"
)

// settings are the mistakes in the configuration of a node.
type settings struct {
	lacksService, lacksBackups, lacksWebhook, lacksRoutes bool

	routesTo string // another machine for the host name of the webhook; empty: the right one
}

const (
	// otherPort is the port for peers of a node that has moved.
	otherPort = 9500
	// firstStranger is above the ids of members.
	firstStranger = 60
)

// mistakesPart has mistakes of an operator that lose no data.
func (o *operator) mistakesPart() whole.Part {
	return whole.Part{
		Name: "mistakes", Kind: whole.Command, Odds: 10, Requires: []string{"tally"},
		Configure: func(_ *whole.World, c *server.Config) { o.host(c.ID).configure(c) },
		Strikes: []whole.Strike{
			o.strike("cut the operator off", 1, cutOperator),
			o.strike("move to another port", 1, movePort),
			o.strike("give the address of a stranger", 2, misplace),
			o.strike("forget the service", 1, forgetService),
			o.strike("push a function that crashes", 2, pushFlaw),
			o.alone("upgrade while a machine has no leader", 10, "machine_not_upgraded",
				upgradeWithoutLeader),
			o.alone("leave only the gateway in reach", 1, "gateway", reachOnlyGateway),
			o.alone("forget the backups", 3, "backup_missing", forgetBackups),
			o.alone("set a size limit too low", 1, "machine_full", limitSize),
			o.alone("leave a replica no disk", 3, "stalled", stallOnDisk),
			o.alone("leave a replica no memory", 1, "stalled", stallOnMemory),
		},
	}
}

func (h *host) configure(c *server.Config) {
	if h.lacksService {
		delete(c.Services, "sink")
	}
	if h.lacksBackups {
		c.Backup = nil
	}
	if h.port != 0 {
		c.Listen, c.Advertise = netip.AddrPortFrom(h.IP, h.port).String(), c.Listen
	}
}

func cutOperator(o *operator, h *host) bool {
	o.begin(h)
	h.isUnreached = true
	o.rewire()
	return true
}

func reachOnlyGateway(o *operator, h *host) bool {
	if !o.usesGateway() || !o.HasGateway() {
		return false
	}
	o.begin(h)
	for _, h := range o.known() {
		h.isUnreached = true
	}
	o.rewire()
	return true
}

func movePort(o *operator, h *host) bool {
	if !o.isIntact() || h.port != 0 || h.Taken.IsValid() {
		return false
	}
	o.disrupt(h)
	h.port = otherPort
	o.reboot(h)
	return true
}

// misplace gives a member the address of a node that belongs to no cluster yet.
func misplace(o *operator, h *host) bool {
	if !o.isIntact() {
		return false
	}
	o.disrupt(h)
	stranger := o.Host(core.NodeID(firstStranger + len(o.strangers)))
	o.strangers = append(o.strangers, stranger)
	o.host(stranger.ID).isRetired = true
	stranger.Peers, stranger.Join = []core.NodeID{firstStranger - 1}, true
	stranger.Start()
	_, _ = o.Try("cluster address", h.ID, stranger.PeerAddr(), "--force") // the reply may be lost
	o.Pass(time.Second)
	h.isMisplaced = slices.ContainsFunc(o.running(), func(other *host) bool {
		return slices.ContainsFunc(other.Group().Members, func(m core.MemberStatus) bool {
			return string(m.Addr) == stranger.PeerAddr()
		})
	})
	return true
}

// restoreAddresses gives each member its usual address again, which other parts count on.
func (o *operator) restoreAddresses() {
	for _, stranger := range o.strangers {
		stranger.Kill()
	}
	for _, h := range o.known() {
		if h.port != 0 || h.Taken.IsValid() || h.isMisplaced {
			h.port, h.hasMoved, h.Taken, h.isMisplaced = 0, false, netip.AddrPort{}, false
			o.reboot(h)
			o.Must("cluster address", h.ID, h.PeerAddr(), "--force")
			o.Rest()
			o.Pass(settleTime)
		}
	}
}

func forgetService(o *operator, h *host) bool {
	if !o.answers(h) {
		return false
	}
	o.begin(h)
	h.lacksService = true
	o.reboot(h)
	return true
}

// forgetBackups takes the scheduled backups from the only node that can save a machine.
func forgetBackups(o *operator, _ *host) bool {
	id := o.LeaderOf(single)
	if o.BackupDir == "" || o.Truth.BackupsFail || id == 0 || !slices.Contains(o.OnlyOn(id), single) {
		return false
	}
	o.begin(o.host(id))
	restartWith(settings{lacksBackups: true})(o, o.host(id))
	return true
}

func limitSize(o *operator, h *host) bool {
	const limit = 1 << 10 // the least
	o.begin(h)
	o.Await("grow "+replicated, func() error {
		_, err := h.call(replicated, "store", time.Second, strings.Repeat("x", limit))
		return err
	})
	o.Must("machine set", replicated, "--max-size", limit)
	o.Pass(time.Second)
	return true
}

// upgradeWithoutLeader upgrades the cluster while the replicas of a machine are cut from each
// other, so that the upgrade does not reach it. The leader of the cluster is another node.
func upgradeWithoutLeader(o *operator, h *host) bool {
	if o.hasOtherLoads("writes", "apis") || h.Group().FeatureLevel == core.NewestFeatureLevel() {
		return false
	}
	ids := o.Rest().Find(replicated, directory.Ready).Replicas
	others := slices.DeleteFunc(o.IDs(), func(id core.NodeID) bool { return slices.Contains(ids, id) })
	if len(others) == 0 {
		return false
	}
	o.begin(h)
	o.Must("cluster transfer", others[0])
	faults.Cut(o.World, "cut the replicas from each other", ids, ids)
	o.Pass(settleTime)
	_, _ = o.Try("cluster upgrade") // it waits for the machine in vain
	return true
}
