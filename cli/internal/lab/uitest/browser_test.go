//go:build ui

package uitest

import (
	"context"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/chromedp"
)

var shots = flag.String("shots", "", "the directory for screenshots; empty: none are taken")

// browser is Chromium with one tab.
type browser struct {
	t       *testing.T
	ctx     context.Context
	mayFail atomic.Bool // errors on the console are expected
}

// newBrowser starts a browser that reaches only 127.0.0.1. An exception or a violation of the
// content security policy fails the test.
func newBrowser(t *testing.T, options ...chromedp.ExecAllocatorOption) *browser {
	options = append([]chromedp.ExecAllocatorOption{chromedp.ExecPath("chromium"),
		chromedp.DisableGPU, chromedp.Flag("disable-background-networking", true),
		chromedp.Flag("disable-component-update", true), chromedp.Flag("no-proxy-server", true),
		chromedp.Flag("host-resolver-rules", "MAP * ~NOTFOUND, EXCLUDE 127.0.0.1"),
		chromedp.WindowSize(1120, 900), chromedp.WSURLReadTimeout(time.Minute)}, options...)
	ctx, release := chromedp.NewExecAllocator(context.Background(),
		append(chromedp.DefaultExecAllocatorOptions[:], options...)...)
	ctx, cancel := chromedp.NewContext(ctx)
	var reading sync.WaitGroup
	t.Cleanup(func() {
		cancel()
		release()
		reading.Wait()
	})
	if err := chromedp.Do(ctx); err != nil {
		t.Fatal(err)
	}
	b := &browser{t: t, ctx: ctx}
	messages := chromedp.Console(ctx)
	reading.Go(func() {
		for m, err := range messages {
			if err != nil {
				return
			}
			if m.IsException() || m.Type == "error" && m.Source != "network" && !b.mayFail.Load() {
				t.Errorf("console: %v", m)
			}
		}
	})
	return b
}

// try carries out an action within a minute.
func try[T any](b *browser, action chromedp.Action[T]) (T, error) {
	ctx, cancel := context.WithTimeout(b.ctx, time.Minute)
	defer cancel()
	return chromedp.Run(ctx, action)
}

func (b *browser) do(steps ...chromedp.Action[chromedp.Void]) {
	b.t.Helper()
	if _, err := try(b, chromedp.Steps(steps...)); err != nil {
		b.t.Fatal(err)
	}
}

// await waits until the value of an expression matches a pattern, and returns the last submatch.
// Runs of white space count as one space.
func (b *browser) await(expression, pattern string) string {
	b.t.Helper()
	var match []string
	eventually(b.t, func() error {
		got, err := try(b, chromedp.Evaluate[string]("(async () => String("+expression+"))()",
			chromedp.EvalAwaitPromise))
		got = strings.Join(strings.Fields(got), " ")
		if match = regexp.MustCompile(pattern).FindStringSubmatch(got); err != nil || match == nil {
			return fmt.Errorf("%s: got %q, %v, want %s", expression, got, err, pattern)
		}
		return nil
	})
	return match[len(match)-1]
}

// see is await for the text of the visible elements of a selector.
func (b *browser) see(selector, pattern string) string {
	b.t.Helper()
	return b.await(fmt.Sprintf(`[...document.querySelectorAll(%q)]
		.filter((e) => e.checkVisibility()).map((e) => e.innerText).join(" ")`, selector), pattern)
}

// press types keys into an element, in place of its text. It waits until the element takes the
// focus, so the tests only use what the keyboard reaches.
func (b *browser) press(selector, keys string) {
	b.t.Helper()
	b.await(fmt.Sprintf(`((e) => (e.focus(), e.select?.(), e === document.activeElement &&
		e.tabIndex >= 0))(document.querySelector(%q))`, selector), "true")
	b.do(chromedp.KeyEvent(keys))
}

// view opens a view by its link.
func (b *browser) view(name string) {
	b.t.Helper()
	b.press(`nav a[href="#/`+name+`"]`, "\r")
	b.see("#"+name, ".")
}

// look checks that the page fits a phone, has its menu on one line from 1,024 pixels on, and
// follows the colour scheme. It also takes screenshots.
func (b *browser) look(name string) {
	b.t.Helper()
	for _, screen := range []struct {
		name, scheme, background string
		width                    int64
	}{
		{"phone", "light", `rgb\(2\d\d,`, 360},
		{"dark", "dark", `rgb\(\d\d,`, 1024},
		{"light", "light", `rgb\(2\d\d,`, 1120},
	} {
		b.do(chromedp.EmulateViewport(screen.width, 640))
		_, err := chromedp.Call(b.ctx, emulation.SetEmulatedMedia, emulation.SetEmulatedMediaParams{
			Features: []*emulation.MediaFeature{{Name: "prefers-color-scheme", Value: screen.scheme}},
		})
		if err != nil {
			b.t.Fatal(err)
		}
		b.await("getComputedStyle(document.body).backgroundColor", screen.background)
		b.await(fmt.Sprint("document.documentElement.scrollWidth <= ", screen.width), "true")
		if screen.width >= 1024 {
			b.await(`[...document.querySelectorAll("nav a")]
				.every((a, _, all) => a.offsetTop === all[0].offsetTop)`, "true")
		}
		if *shots != "" {
			b.screenshot(filepath.Join(*shots, name+"-"+screen.name+".png"))
		}
	}
}

func (b *browser) screenshot(path string) {
	image, err := try(b, chromedp.FullScreenshot(100))
	if err == nil {
		err = os.MkdirAll(*shots, 0o755)
	}
	if err == nil {
		err = os.WriteFile(path, image, 0o644)
	}
	if err != nil {
		b.t.Fatal(err)
	}
}
