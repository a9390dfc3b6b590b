// Stock is the program tidelock with one more machine, which is written in Go.
package main

import (
	"github.com/tidelock-raft/tidelock/cli"
	"github.com/tidelock-raft/tidelock/core"
	_ "github.com/tidelock-raft/tidelock/plugins/standard"
	"github.com/tidelock-raft/tidelock/scripting/gomachine"
)

type stock struct{ Items map[string]int }

func (s *stock) add(item string, count int) (int, error) {
	if s.Items[item] += count; s.Items[item] < 0 {
		return 0, &core.Failure{Code: "sold_out", Message: "not enough " + item} // undoes the change
	}
	return s.Items[item], nil
}

func init() {
	gomachine.Register(gomachine.Spec{
		Name:     "stock",
		State:    stock{Items: map[string]int{}},
		Commands: map[string]any{"add(item, count) adds or takes items.": (*stock).add},
		Queries:  map[string]any{"left(item)": func(s *stock, item string) int { return s.Items[item] }},
	})
}

func main() { cli.Main() }
