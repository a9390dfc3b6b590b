package deploy_test

import (
	"crypto/sha256"
	"fmt"
	"log"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/scripting/deploy"
)

const shop = `local orders = state.map("orders")
return { name = "shop", commands = { place = function(id, n) orders:set(id, n) end }, %s }`

// A client sends the same bytes to a cluster, as commands.
func Example() {
	first := scripting.Source{Name: "shop.lua", Text: fmt.Appendf(nil, shop, "version = 1")}
	second := scripting.Source{Name: "shop.lua", Text: fmt.Appendf(nil, shop, `version = 2,
	  migrations = { { name = "cents", convert = { orders = function(n) return n * 100 end },
	    revert = { orders = function(n) return n / 100 end } } }`)}
	m, err := scripting.New(first, scripting.Config{Language: 13})
	if err != nil {
		log.Fatal(err)
	}
	defer m.Close()

	push := scripting.Change{Source: second, Language: 13, Replaces: sha256.Sum256(first.Text)}
	plan, err := push.Plan() // push.Command installs the script
	if err != nil {
		log.Fatal(err)
	}
	entry := core.Entry{Position: core.Position{Term: 1, Index: 1}, Data: plan}
	results, err := m.Apply(nil, []core.Entry{entry})
	if err != nil || results[0].Failure != nil {
		log.Fatal(err, results)
	}
	var report deploy.Report
	if err := scripting.DecodeAnswer(results[0].Value, &report); err != nil {
		log.Fatal(err)
	}
	fmt.Println(report.From, report.Version, report.Migrations)
	// Output: 1 2 [cents]
}
