package whole

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"testing"
	"time"

	"github.com/tidelock-raft/tidelock/persist/archive"
	"github.com/tidelock-raft/tidelock/plugins/server"
)

func TestWhyNamesTheNodeThatSavesNoMachine(t *testing.T) {
	dir, isComplete := archive.Dir(t.TempDir()), false
	schedule := func(c *server.Config) {
		if c.ID != 1 || isComplete {
			c.Backup = &archive.Schedule{Bucket: dir, Every: time.Hour}
		}
	}
	withHosting(t, Options{Nodes: 3, Adjust: schedule}, func(_ *testing.T, h hosting) {
		o := operator(h)
		o.CreateMachine("a", adder, 3)
		o.Pass(5 * time.Second)
		o.says("2", "cluster why", "nothing is wrong")
		for i := range 3 { // one on each node
			o.CreateMachine(fmt.Sprint("single", i), adder, 1)
		}
		o.Pass(5 * time.Second)
		o.says("2", "cluster why", "backup_missing: node 1 lacks --backup")
		o.each((*Host).Stop, 1)
		isComplete = true
		o.each((*Host).Start, 1)
		o.says("2", "cluster why", "nothing is wrong")
	})
}

func TestWhyNamesTheNodeWithoutIssuerAndZone(t *testing.T) {
	issuer := httptest.NewServer(http.NotFoundHandler())
	defer issuer.Close()
	configure := func(c *server.Config) {
		if c.ID != 3 {
			c.Zone = "a"
			c.Issuers = map[string]server.Issuer{"app": {URL: issuer.URL, Audience: "shop"}}
		}
	}
	withHosting(t, Options{Nodes: 3, Adjust: configure}, func(_ *testing.T, h hosting) {
		o := operator(h)
		o.Pass(5 * time.Second)
		o.StartGateway(1, 2, 3)
		o.Pass(time.Second)
		o.says("1", "cluster why", "issuers_differ: node 3 lacks the issuer app")
		o.says("1", "cluster why", "zone_missing: node 3 lacks a zone")
		o.answers(GatewayAddr+"/v1/cluster/why", "", `"cause":"issuers_differ"`)
	})
}

func TestPlacementWarnsOfANodeThatLacksAService(t *testing.T) {
	service := httptest.NewServer(http.NotFoundHandler())
	defer service.Close()
	configure := func(c *server.Config) {
		if c.ID != 4 {
			c.Services = map[string]server.Service{"pay": {URL: service.URL}}
		}
	}
	withHosting(t, Options{Nodes: 4, Adjust: configure}, func(_ *testing.T, h hosting) {
		const script = `local pay = service("pay")
			return { name = "payer", version = 1, commands = { pay = function() pay:call({}) end } }`
		const lacks = " calls the service pay, and the configuration of node 4 has no [service.pay]"
		o := operator(h)
		o.Check(os.WriteFile(o.Dir+"/pay.lua", []byte(script), 0o600))
		o.CreateMachine("a", script, 3)
		o.says("1", "cluster drain 2 --plan", "warning: machine a"+lacks)
		o.says("1", "machine create b --script DIR/pay.lua", "replicas=1,2,3")
		o.says("1", "cluster drain 2", "warning: machine a"+lacks)
		o.says("1", "machine create c --script DIR/pay.lua", "warning: machine c"+lacks)
	})
}
