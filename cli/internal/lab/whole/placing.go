package whole

import (
	"errors"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/lab/rules"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
	"github.com/tidelock-raft/tidelock/plugins/server"
)

// The setups that change the machines of all loads.
const (
	OneReplica = "one-replica" // a named machine has one replica, not three
	SizeLimit  = "size-limit"  // it has a size limit
)

// SmallMemory is the setup that gives each node a memory limit.
const SmallMemory = "small-memory"

const (
	// farLimit is a size limit that no load reaches by accident.
	farLimit = 256 << 20
	// routeTime is how long a node may take to serve a new machine and its routes.
	routeTime = time.Second
)

// Machine is the machine of a load.
type Machine struct {
	Name     string
	Script   string
	Entrance rules.Entrance // empty: the load has none
	Replicas int            // of a named machine
	MaxSize  int64          // zero: no limit

	// HasRoutes makes the nodes serve its routes at rules.HostOf(Name), and take the webhooks of
	// rules.Schemes.
	HasRoutes bool
}

// Place returns the machine of a load, whose script gets the entrance that the seed has drawn. It
// is the default machine if the part claims that, or sometimes if no part does. Otherwise it has
// the name of the part. Part.Prepare calls Place and may change the result, and Part.Start calls
// Create.
func (w *World) Place(part, script string) *Machine {
	p := w.Parts[slices.IndexFunc(w.Parts, named(part))]
	m := w.PlaceNamed(part, script)
	if p.Entrances != nil {
		m.Entrance, m.HasRoutes = p.Entrances[0], p.Entrances[0].UsesRoutes()
		m.Script = rules.WithEntrance(script, m.Entrance)
	}
	claims := func(p Part) bool { return slices.Contains(p.Claims, DefaultMachine) }
	isFree := !slices.ContainsFunc(w.Parts, claims) && w.Options.Script == "" && m.Replicas > 1
	if p.Entrances == nil { // its clients would reach the default machine by Redis too
		takesRedis := func(p Part) bool { return slices.Contains(p.Claims, RedisAPI) }
		isFree = isFree && !slices.ContainsFunc(w.Parts, takesRedis)
	}
	if claims(p) || w.Rand.IntN(3) == 0 && isFree {
		m.Name, w.Options.Script = core.DefaultMachine, m.Script
	}
	return m
}

// PlaceNamed is Place for a machine that has a name, and no entrance.
func (w *World) PlaceNamed(name, script string) *Machine {
	m := &Machine{Name: name, Script: script, Replicas: 3}
	if w.Has(OneReplica) {
		m.Replicas = 1
	}
	if w.Has(SizeLimit) {
		m.MaxSize = farLimit
	}
	w.machines = append(w.machines, m)
	return m
}

// Create creates a machine, unless it is the default one, and waits until all nodes know it. It
// returns the configuration for its clients.
func (w *World) Create(m *Machine) rules.Config {
	r := directory.Request{Verb: directory.Create, Name: m.Name, Script: []byte(m.Script)}
	if m.MaxSize != 0 {
		r.MaxSize = &m.MaxSize
	}
	if m.Name != core.DefaultMachine {
		r.Replicas, w.Replicas[m.Name] = m.Replicas, m.Replicas
		w.Await("create "+m.Name, func() error {
			d, err := w.List()
			if err != nil || d.Find(m.Name, directory.Ready) != nil {
				return err
			}
			if d.Find(m.Name, directory.Creating) == nil {
				err = w.Ask(w.IDs()[0], r, nil)
			}
			return errors.Join(errors.New("it is not ready"), err)
		})
	} else if m.MaxSize != 0 {
		w.Must("machine set", m.Name, "--max-size", m.MaxSize)
	}
	w.Pass(routeTime)
	c := w.Clients()
	c.Entrance = m.Entrance
	return c
}

// List returns the current machine directory. It fails without a leader.
func (w *World) List() (*directory.Directory, error) {
	d, leader := new(directory.Directory), w.LeaderOf(core.DefaultMachine)
	if leader == 0 {
		return nil, errors.New("the cluster has no leader")
	}
	return d, w.Ask(leader, directory.Request{Verb: directory.List}, d)
}

// openEntrances configures a node for the entrances of all machines.
func (w *World) openEntrances(c *server.Config) {
	for _, m := range w.machines {
		switch {
		case m.HasRoutes:
			w.OpenRoutes(c, m.Name)
		case m.Entrance == rules.Answer:
			AddService(c, rules.EchoService, server.Service{URL: "http://" + w.echoAddr})
		case m.Entrance == rules.Redis && m.Name != core.DefaultMachine:
			c.APIs = []server.Plugin{{Name: "native"}, {Name: "http"}, {Name: "grpc"},
				{Name: "redis", Options: map[string]string{"machine": m.Name}}}
		}
	}
}

// OpenRoutes configures a node as Machine.HasRoutes says.
func (w *World) OpenRoutes(c *server.Config, machine string) {
	if c.Routes.Listen == "" {
		c.Routes = server.Routes{
			Listen: w.Host(c.ID).Routes, Hosts: map[string]string{},
			Rate: server.RouteRate{Host: -1, Commands: -1}, // clients share an address, and take no time
		}
		secret := filepath.Join(w.Dir, "webhook.secret")
		w.Check(os.WriteFile(secret, []byte(rules.WebhookSecret), 0o600))
		c.Webhooks = map[string]server.Webhook{}
		for _, scheme := range rules.Schemes() {
			hook := server.Webhook{Scheme: scheme, SecretFile: secret, Machines: []string{"*"}}
			if scheme == "body" {
				hook.Header, hook.Encoding, hook.IDHeader = rules.SignatureHeader, "hex", "none"
			}
			c.Webhooks[scheme] = hook
		}
	}
	c.Routes.Hosts[rules.HostOf(machine)] = machine
}

// AddService adds a service to a node, which by default reaches it on the network in memory.
func AddService(c *server.Config, name string, s server.Service) {
	if c.Services == nil {
		c.Services = map[string]server.Service{}
	}
	if s.Dial == nil {
		s.Dial = c.DialAPI
	}
	c.Services[name] = s
}

func echo(http.ResponseWriter, *http.Request) {}
