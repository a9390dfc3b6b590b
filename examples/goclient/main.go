// Goclient places two orders with shop.lua, and prints events until it is interrupted.
package main

import (
	"context"
	"errors"
	"fmt"
	"log"
	"os"

	"github.com/tidelock-raft/tidelock/transport/tidelock"
)

type order struct {
	ID    int    `json:"id,omitempty"`
	Item  string `json:"item"`
	Count int    `json:"count"`
}

func main() {
	ctx := context.Background()
	c, err := tidelock.Dial(ctx, os.Getenv("RAFT_ENDPOINTS"))
	if err != nil {
		log.Fatal(err)
	}
	defer c.Close()
	events := tidelock.Watch[order](ctx, c, "placed")
	for _, count := range []int{2, 1000} {
		placed, err := tidelock.Call[order](ctx, c, "place", order{Item: "tea", Count: count})
		if errors.Is(err, &tidelock.Failure{Code: "sold_out"}) {
			fmt.Println("refused:", err)
		} else if err != nil {
			log.Fatal(err)
		} else {
			fmt.Println("placed order", placed.ID)
		}
	}
	for event, err := range events {
		fmt.Println("event:", event.Value, err)
	}
}
