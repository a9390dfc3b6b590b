package librarytest_test

import (
	"os"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/librarytest"
)

// caching returns a library that keeps its results in a map, under a lock.
func caching(lock sync.Locker) core.Library {
	cache := map[string]string{}
	return of(func(s []byte) string {
		lock.Lock()
		defer lock.Unlock()
		if _, ok := cache[string(s)]; !ok {
			cache[string(s)] = strings.ToUpper(string(s))
		}
		return cache[string(s)]
	})
}

type noLock struct{}

func (noLock) Lock()   {}
func (noLock) Unlock() {}

// sharing returns a library whose calls share a buffer.
func sharing() core.Library {
	var buf [32]byte
	return of(func(s []byte) string {
		n := copy(buf[:], s)
		for range 101 {
			slices.Reverse(buf[:n])
		}
		return string(buf[:n])
	})
}

func TestParallelFindsSharedDataWithoutALock(t *testing.T) {
	for name, c := range map[string]struct {
		library core.Library
		want    string // empty: it passes
	}{
		"locked":   {caching(new(sync.Mutex)), ""},
		"unlocked": {caching(noLock{}), `without a lock.* in .*caching.* at .*parallel_test.go:\d+`},
		"buffer":   {sharing(), "beside other calls|DATA RACE"},
	} {
		t.Run(name, func(t *testing.T) {
			s := librarytest.Subject{Library: c.library}
			if os.Getenv("LIBRARYTEST_REPORT") != "" {
				librarytest.Run(t, s)
				return
			}
			s.Args = []string{"-test.run=^TestParallelFindsSharedDataWithoutALock$/^" + name + "$"}
			checks := librarytest.Checks()
			check := checks[slices.IndexFunc(checks, func(c librarytest.Check) bool {
				return c.Name == "Parallel"
			})]
			want := regexp.MustCompile(c.want)
			isFound := func(err error) bool { return err != nil && want.MatchString(err.Error()) }
			err := s.Verify(check)
			for n := 0; n < 20 && c.want != "" && !isFound(err); n++ {
				t.Log("got", err) // whether calls collide, and with what effect, is a matter of chance
				err = s.Verify(check)
			}
			if isFound(err) != (c.want != "") {
				t.Errorf("got %v, want %q", err, c.want)
			}
		})
	}
}
