package tidelock_test

import (
	"context"
	"errors"
	"fmt"
	"log"
	"os"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/plugins/server"
	_ "github.com/tidelock-raft/tidelock/plugins/standard"
	"github.com/tidelock-raft/tidelock/transport/tidelock"
)

type Order struct {
	ID    int    `msgpack:"id,omitempty"`
	Item  string `msgpack:"item"`
	Count int    `msgpack:"count"`
}

// startShop starts a node with the machine shop, which has 100 of each item.
func startShop() (ctx context.Context, node *server.Node, stop func()) {
	dir, err := os.MkdirTemp("", "")
	if err == nil {
		node, err = server.Start(context.Background(), server.Config{
			ID: 1, Dir: dir, Listen: "127.0.0.1:0", APIListen: "127.0.0.1:0",
			Machine: server.Plugin{Options: map[string]string{"script": "../../examples/goclient/shop.lua"}},
		})
	}
	if err != nil {
		log.Fatal(err)
	}
	return context.Background(), node, func() { _, _ = node.Close(), os.RemoveAll(dir) }
}

func Example() {
	ctx, node, stop := startShop()
	defer stop()

	c, err := tidelock.Dial(ctx, node.Addr())
	if err != nil {
		log.Fatal(err)
	}
	defer c.Close()
	fmt.Println(tidelock.Call[Order](ctx, c, "place", Order{Item: "tea", Count: 2}))
	fmt.Println(tidelock.Query[int](ctx, c, "sold", "tea"))
	// Output:
	// {1 tea 2} <nil>
	// 2 <nil>
}

func ExampleDialConfig() {
	ctx, node, stop := startShop()
	defer stop()
	endpoints, token := []string{node.Addr()}, "ignored while access control is off"

	c, err := tidelock.DialConfig(ctx, tidelock.Config{
		Endpoints: endpoints, Credentials: &core.Credentials{Token: token},
	})
	if err != nil {
		log.Fatal(err)
	}
	defer c.Close()
	fmt.Println(tidelock.Query[*int](ctx, c, "sold", "tea"))
	// Output: <nil> <nil>
}

func ExampleDialConfig_endUsers() {
	ctx, node, stop := startShop()
	defer stop()
	endpoints := []string{node.Addr()}
	type userToken struct{}

	c, err := tidelock.DialConfig(ctx, tidelock.Config{
		Endpoints: endpoints,
		Token: func(ctx context.Context) (string, error) {
			token, _ := ctx.Value(userToken{}).(string) // your middleware sets it
			return token, nil
		},
	})
	if err != nil {
		log.Fatal(err)
	}
	defer c.Close()
	ctx = context.WithValue(ctx, userToken{}, "ignored while access control is off")
	fmt.Println(tidelock.Query[*int](ctx, c, "sold", "tea"))
	// Output: <nil> <nil>
}

func ExampleClient_On() {
	ctx, node, stop := startShop()
	defer stop()
	c, err := tidelock.Dial(ctx, node.Addr())
	if err != nil {
		log.Fatal(err)
	}
	defer c.Close()

	fmt.Println(c.CreateMachine(ctx, "tenant-7", "default"))
	fmt.Println(tidelock.Call[Order](ctx, c.On("tenant-7"), "place", Order{Item: "tea", Count: 2}))
	fmt.Println(c.DropMachine(ctx, "tenant-7"))
	// Output:
	// true <nil>
	// {1 tea 2} <nil>
	// true <nil>
}

func ExampleCall() {
	ctx, c, stop := startShop()
	defer stop()

	_, err := tidelock.Call[Order](ctx, c, "place", Order{Item: "tea", Count: 1000})
	if f, ok := errors.AsType[*tidelock.Failure](err); ok {
		fmt.Println(f.Code, "/", f.Message)
	}
	// Output: sold_out / not enough tea
}

// stale reads what a node holds, without a round to the majority.
type stale struct{ *tidelock.Client }

func (s stale) Do(ctx context.Context, r core.Request) (core.Reply, error) {
	r.Level = core.Stale
	return s.Client.Do(ctx, r)
}

func ExampleQuery_stale() {
	ctx, node, stop := startShop()
	defer stop()

	c, err := tidelock.Dial(ctx, node.Addr())
	if err != nil {
		log.Fatal(err)
	}
	defer c.Close()
	fmt.Println(tidelock.Query[int](ctx, stale{c}, "sold", "tea"))
	// Output: 0 <nil>
}

func ExampleWatch() {
	ctx, c, stop := startShop()
	defer stop()

	events := tidelock.Watch[Order](ctx, c, "placed")
	fmt.Println(tidelock.Call[Order](ctx, c, "place", Order{Item: "tea", Count: 2}))
	for event, err := range events {
		fmt.Println(event.Topic, event.Value, err)
		break
	}
	// Output:
	// {1 tea 2} <nil>
	// placed {1 tea 2} <nil>
}

func ExampleWatchFrom() {
	ctx, c, stop := startShop()
	defer stop()
	if _, err := tidelock.Call[any](ctx, c, "place", Order{Item: "tea", Count: 2}); err != nil {
		log.Fatal(err)
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	ship := func(o Order) { fmt.Println("shipping", o); cancel() }
	log := log.New(os.Stdout, "", 0)

	position := "1" // from the first entry of the log on
	for event, err := range tidelock.WatchFrom[Order](ctx, c, "placed", position) {
		if err != nil {
			log.Print(err) // the loop ends by itself if the watch cannot go on
			continue
		}
		ship(event.Value)
		position = event.Next // store it, to continue here after a restart
	}
	// Output:
	// shipping {1 tea 2}
	// context canceled
}

func ExampleFollow() {
	ctx, c, stop := startShop()
	defer stop()

	for sold, err := range tidelock.Follow[int](ctx, c, "sold", "tea") {
		fmt.Println(sold, err)
		if sold >= 2 {
			break
		}
		if _, err := tidelock.Call[any](ctx, c, "place", Order{Item: "tea", Count: 1}); err != nil {
			log.Fatal(err)
		}
	}
	// Output:
	// 0 <nil>
	// 1 <nil>
	// 2 <nil>
}

func ExampleCall_deadline() {
	ctx, c, stop := startShop()
	defer stop()

	ctx, cancel := context.WithTimeout(ctx, 0)
	defer cancel()
	switch _, err := tidelock.Call[Order](ctx, c, "place", Order{Item: "tea", Count: 2}); {
	case errors.Is(err, tidelock.ErrUnknownOutcome):
		fmt.Println("perhaps placed")
	case errors.Is(err, context.DeadlineExceeded):
		fmt.Println("not placed")
	}
	// Output: not placed
}

func ExampleCall_jsonTags() {
	ctx, c, stop := startShop()
	defer stop()

	type receipt struct {
		Number int    `json:"id,omitempty"`
		Item   string `json:"article" msgpack:"item"` // the msgpack tag wins
		Count  int    `json:"count"`
	}
	fmt.Println(tidelock.Call[receipt](ctx, c, "place", receipt{Item: "tea", Count: 2}))
	// Output: {1 tea 2} <nil>
}
