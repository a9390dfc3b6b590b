//go:build ui

package uitest

import (
	"fmt"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"
)

// markup is a key, the name of a field and a value in testdata/orders.lua.
const markup = `<img src=x onerror="document.title=1"><b>`

// TestData uses the view of data on a million rows. Each step continues where the one before ended.
func TestData(t *testing.T) {
	script, err := filepath.Abs("testdata/orders.lua")
	if err != nil {
		t.Fatal(err)
	}
	c := newCluster(t)
	c.ports = map[int]int{1: c.ports[1]}
	c.start(1, "--script", script)
	var calls strings.Builder
	for first := 1; first < 1_000_000; first += 2000 {
		fmt.Fprintf(&calls, `{"first":%d,"last":%d}`+"\n", first, first+1999)
	}
	c.write("fill.jsonl", calls.String())
	c.run("client", "import", "fill.jsonl", "--command", "fill", "--batch", "1", "--timeout", "1m")
	c.run("client", "call", "annotate")
	b := newBrowser(t)
	b.do(chromedp.Navigate("http://" + local(c.ports[1]) + "/ui#/keys"))
	for _, step := range []func(*cluster, *browser){
		pages, indexes, filters, rowInFull, evaluations, textStaysText, withoutTheRight,
	} {
		step(c, b)
	}
}

func pages(_ *cluster, b *browser) {
	b.see("#key-head", "^Key customer reason status total$")
	b.see("#key-state", "^Rows 1 to 50 of 1,000,000 at index")
	b.see("#key-rows", "^1 Bo Lind open 7919 2 .* 50 Bo Lind paid 95950$")
	b.press("#next", "\r")
	b.see("#key-rows", "^51 ")
	b.press("#last", "\r")
	b.see("#key-state", "^Rows 999,951 to 1,000,000 of")
	b.do(chromedp.Reload())
	b.press("#previous", "\r")
	b.see("#key-rows", "^999901 ")
	b.press("#key-head a", "\r")
	b.see("#key-rows", "^1000000 ")
	b.press("#browse [name=prefix]", "4711\r")
	b.see("#key-rows, #key-state", "^4711 Ann Berg open 6409 1 row at")
}

func indexes(_ *cluster, b *browser) {
	b.unfold("#refine")
	b.press("#browse [name=by]", "s")
	b.see("#key-head, #range", "^status is total is status from status to Key status total")
	b.press("#browse [name=equal1]", "failed")
	b.see("#range", "total from total to$")
	b.press("#browse [name=from]", "cheap\r")
	b.see("#key-state", "^bad_arguments: no row has a value of the type of the bound cheap")
	b.press("#browse [name=from]", "500\t600\r")
	const want = `^\d+ failed 597 .* Rows 1 to 50 of 200 at`
	b.see("#key-rows, #key-state", want)
	b.do(chromedp.Reload()) // the address has the view
	b.see("#key-rows, #key-state", want)
	b.await(`[...new FormData(document.querySelector("#browse")).values()].join()`,
		"^orders,,,status,,failed,,500,600,on$")
}

func filters(_ *cluster, b *browser) {
	b.filter("reason", "contains", "STOCK") // within the range of the index
	b.see("#key-rows, #key-state", `^\d+ failed 597 .* out of stock 50 matches in \d+ rows, \d+ not`)
	b.press(".condition button", "\r")
	b.see("#key-state", "^Rows 1 to 50 of 200 at")
	b.press("#browse [name=prefix]", "42\r") // leaves the index
	b.see("#key-state", "^1 row")
	b.visit("collection=orders")
	b.see("#key-state", "^Rows 1 to 50 of 1,000,000 at")
	b.filter("total", "is", "6409")
	b.t.Log(b.see("#key-rows, #key-state", "^4711 .* 904711 .* (10 matches in 1,000,000 rows) at"))
	b.press(".condition button", "\r")
	b.see("#key-state", "^Rows 1 to 50 of 1,000,000 at")
}

func rowInFull(_ *cluster, b *browser) {
	b.press("#browse [name=prefix]", "42\r")
	b.see("#key-state", "^1 row")
	b.press("#key-rows button", "\r")
	const want = "^Key 42 Within lines customer Ann Berg status paid total 32598$"
	b.see("#row-fields", want)
	b.do(chromedp.Reload())
	b.see("#row-fields", want)
	b.see("#row :is(input, textarea, button)", "^Close Copy$")
	b.look("row")
	b.press("#row a", "\r")
	b.see("#key-head, #key-rows, #row", "^Key count milk 1 tea 2$")
	b.press("#browse [name=owner]", "\b\r")
	b.see("#key-head, #key-rows", "^Owner Key count 42 milk 1 42 tea 2$")
	b.press("#key-rows button", "\r")
	b.do(chromedp.Reload())
	b.see("#row-fields", "^Owner 42 Key milk count 1$")
	b.press("#row-close", "\r")
	b.await("location.hash", `^#/keys\?collection=lines$`)
}

// eval runs Lua in the box, and waits for a result.
func (b *browser) eval(source, want string) {
	b.t.Helper()
	b.unfold("#show-eval")
	b.press("#eval:not([aria-busy]) textarea", source+"\t\r")
	b.see("#eval-result", want)
}

// visit opens the view of data with the parameters of an address.
func (b *browser) visit(parameters string) {
	b.t.Helper()
	b.do(chromedp.Evaluate[chromedp.Void](fmt.Sprintf("location.hash = %q", "#/keys?"+parameters)))
}

func evaluations(_ *cluster, b *browser) {
	b.visit("collection=orders&by=status&equal1=failed&from=99990")
	b.see("#key-state", "^20 rows")
	b.eval("orders:range { limit = 2 }", "2 rows .* Key customer status total 1 Bo Lind open 7919 2 ")
	b.eval("{ { a = 1 }, { b = 'x' } }", "# a b 1 1 2 x$")
	b.press("#eval-result tbody button", "\r")
	b.see("#row-fields", "^a 1$")
	b.press("#row-close", "\r")
	b.eval("print('seen') return orders:len()", "Close seen 1000000$")
	b.eval("orders:keys { limit = 2 }", `Close \[ 1, 2 \]$`)
	b.eval("orders:range { limit = 501 }", "501 rows .* the first 500 are shown")
	b.eval("orders:delete(1)", "Close error: ")
	b.press("#eval:not([aria-busy]) textarea", "while true do end\t\r")
	b.press("#eval-stop", "\r")
	b.see("#eval-result, #eval button", "^Run$")
	const count = "local n = {}\rfor _, o in orders:pairs() do\r" +
		"  if o.reason then n[o.reason] = (n[o.reason] or 0) + 1 end\rend\rreturn n"
	b.eval(count, "3 rows .* Key Value card declined 66667 out of stock 66666 timeout 66667$")
	b.look("data")
	b.do(chromedp.Reload()) // the address has the text, and does not run it
	b.see("#eval button", "^Run$")
	b.await(`document.querySelector("#eval textarea").value`, "^local n = .* return n$")
	b.see("#eval-result, #key-state", "^20 rows")
}

func textStaysText(_ *cluster, b *browser) {
	text := regexp.QuoteMeta(markup)
	b.press("#browse [name=collection]", "n")
	b.see("#key-head", "^Key Value "+text+" @type __proto__ Expires$")
	b.see("#key-rows", `^7 7 2(099|100)-.* "7" "7" 7&x=# long .*… `+text+" "+text+` \[".*"\] x `+
		`{"@bytes":"/w=="} true$`)
	b.eval("print(notes:keys()[4]) return notes:range()", "Close "+text+" Key Value "+text)
	b.see("#keys .number", "^$") // a number among other values is aligned as they are
	b.look("markup")
	for line, want := range map[int]string{
		3: "^Key 7&x=# Value (long )+end$", 4: "^Key " + text + " " + text + " " + text,
		5: `^Key {"@bytes":"/w=="} Value true$`,
	} {
		b.press(fmt.Sprintf("#key-rows tr:nth-child(%d) button", line), "\r")
		b.do(chromedp.Reload())
		b.see("#row-fields", want)
		b.await(`[...document.querySelectorAll("main img, dialog img, :is(th, td, dd) b")]
			.map((e) => e.outerHTML)`, "^<b>Node 1</b>$") // from the view of members
		b.press("#row-close", "\r")
		b.await(`location.hash.includes("row=")`, "false")
	}
	b.eval("error(notes:keys()[4])", "error: .*"+text)
	b.press("#browse [name=prefix]", "7\r")
	b.see("#key-rows td:first-child", `^7 "7" 7&x=#$`)
	b.press("#browse [name=prefix]", "<img\r")
	b.see("#key-rows td:first-child", "^"+text+"$")
	b.await(`[document.title, document.querySelectorAll("main img").length]`, "Tidelock,0$")
}

func withoutTheRight(c *cluster, b *browser) {
	c.run("client", "user", "add", "root", "--role", "admin", "--password", password)
	c.run("client", "user", "add", "guest", "--password", password)
	c.run("client", "role", "grant", "guest", "read", "--on", "cluster:status")
	c.run("client", "access", "enable")
	b.visit("collection=orders&row=42")
	b.do(chromedp.Reload())
	b.press("#sign-in [name=user]", "guest\t"+password+"\r")
	b.see("#key-state", "^forbidden: user guest may not browse")
	b.eval("orders:get(42)", "forbidden: user guest may not browse")
	b.see("#key-rows, #row, #browse option", "^$")
	b.await(`(await fetch("/v1/state/orders?where=[]")).status`, "^401$")
	b.look("forbidden")
	b.press("#account", "\r")
	b.press("#sign-in [name=user]", "root\t"+password+"\r")
	b.see("#row-fields", "^Key 42 ")
	b.press("#row-close", "\r")
	b.filter("total", "is", "6409")
	b.see("#key-state", "^10 matches")
	const record = `script eval filter of "orders" where [["total","=","6409"]]`
	c.write("password", password)
	got := c.run("client", "log", "audit", "--user", "root", "--password-file", "password")
	if !strings.Contains(got, record) {
		b.t.Errorf("got the audit trail %s, want %s", got, record)
	}
}
