package main

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"sync"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/lab/testcluster"
)

// saveProfiles writes profiles of a process into dir until stop is called: one of the heap each
// second, and one of the processors for the first seconds. A profile that fails is reported. token
// is that of an admin, or empty.
func saveProfiles(ctx context.Context, o options, address, token, dir string) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	began := time.Now()
	save := func(profile, name string) {
		url := "http://" + address + "/v1/debug/pprof/" + profile
		err := download(ctx, url, token, filepath.Join(dir, name))
		if err != nil && ctx.Err() == nil {
			fmt.Fprintln(o.out, "save profile:", err)
		}
	}
	var saving sync.WaitGroup // both end with ctx
	saving.Go(func() { save(fmt.Sprint("profile?seconds=", max(int(o.hold.Seconds()), 1)), "cpu") })
	saving.Go(func() {
		for ; ctx.Err() == nil; testcluster.Sleep(ctx, time.Second) {
			save("heap", fmt.Sprintf("heap-%02.0fs", time.Since(began).Seconds()))
		}
	})
	return func() {
		cancel()
		saving.Wait()
	}
}

func download(ctx context.Context, url, token, path string) error {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return err
	}
	if token != "" {
		request.Header.Set("Authorization", "Bearer "+token)
	}
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	if err != nil {
		return err
	}
	if response.StatusCode != http.StatusOK {
		return fmt.Errorf("%s: %s", url, body)
	}
	return os.WriteFile(path, body, 0o644)
}
