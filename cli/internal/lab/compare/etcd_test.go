package main

import (
	"context"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

// slowly lets a request take a millisecond of virtual time.
func slowly() { <-time.After(time.Millisecond) }

func TestPutsCycleThroughTheKeysOnAllConnections(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var mu sync.Mutex
		var keys []string
		var puts [2]int
		c := &storeClients{clients: 4, keys: 3}
		for i := range puts {
			c.connections = append(c.connections, storeConn{put: func(_ context.Context, key string) error {
				slowly()
				mu.Lock()
				defer mu.Unlock()
				keys, puts[i] = append(keys, key), puts[i]+1
				return nil
			}})
		}
		if rate, err := c.run(2500 * time.Microsecond); err != nil || rate != 4000 {
			t.Errorf("got %v a second and %v, want 4000", rate, err)
		}
		if want := [2]int{6, 6}; puts != want {
			t.Errorf("got %v puts on the connections, want %v", puts, want)
		}
		slices.Sort(keys)
		want := []string{"00000000", "00000001", "00000002"}
		if got := slices.Compact(keys); !slices.Equal(got, want) {
			t.Errorf("got the keys %q, want %q", got, want)
		}
	})
}

func TestReadFailsWithoutTheWholeValue(t *testing.T) {
	for _, value := range []string{storeValue, "", storeValue[1:], storeValue[1:] + "w"} {
		synctest.Test(t, func(t *testing.T) {
			get := func(context.Context, string) (string, error) { slowly(); return value, nil }
			c := &storeClients{clients: 1, isRead: true, connections: []storeConn{{get: get}}}
			if _, err := c.run(minLap); (err == nil) != (value == storeValue) {
				t.Errorf("%q: got %v", value, err)
			}
		})
	}
}
