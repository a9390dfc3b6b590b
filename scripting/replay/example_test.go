package replay_test

import (
	"fmt"
	"log"
	"strings"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/scripting/replay"
)

func ExampleCompare() {
	const running = `local orders = state.map("orders")
	return { name = "shop", version = 1, commands = {
	  place = function(id, cents) orders:set(id, { is_large = cents > 100 }) end } }`
	m, err := scripting.New(scripting.Source{Name: "shop.lua", Text: []byte(running)},
		scripting.Config{Language: 10})
	if err != nil {
		log.Fatal(err)
	}
	next := scripting.Source{Name: "shop.lua", Text: []byte(strings.Replace(running, ">", ">=", 1))}
	c := replay.Compare(m, next)
	e := core.Entry{Position: core.Position{Term: 1, Index: 1}, Kind: core.EntryCommand}
	for id, cents := range []int{50, 100, 150} {
		if e.Data, err = scripting.EncodeCall("place", id, cents); err != nil {
			log.Fatal(err)
		}
		c.Next(&e)
		if _, err := m.Apply(nil, []core.Entry{e}); err != nil {
			log.Fatal(err)
		}
		e.Index++
	}
	report, err := c.End(&e)
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println(report.Differ, "of", report.Calls, "calls:", report.Groups[0].Example[0])
	// Output: 1 of 3 calls: orders[1].is_large: false -> true
}
