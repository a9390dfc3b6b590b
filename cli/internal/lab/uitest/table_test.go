//go:build ui

package uitest

import (
	"fmt"
	"net/url"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/chromedp"
)

// TestTable uses the view of data in Oslo, on 200,000 rows with a class.
func TestTable(t *testing.T) {
	script, err := filepath.Abs("testdata/typed.lua")
	if err != nil {
		t.Fatal(err)
	}
	c := newCluster(t)
	c.ports = map[int]int{1: c.ports[1]}
	c.start(1, "--script", script)
	b := newBrowser(t)
	_, err = chromedp.Call(b.ctx, emulation.SetTimezoneOverride,
		emulation.SetTimezoneOverrideParams{TimezoneID: "Europe/Oslo"})
	if err != nil {
		t.Fatal(err)
	}
	c.run("client", "call", "fill", "1", "3")
	b.do(chromedp.Navigate("http://" + local(c.ports[1]) + "/ui#/keys?collection=orders"))
	for _, step := range []func(*cluster, *browser){
		declaredColumns, origins, withoutClass, dateArithmetic, anyField, dateBounds, unfinished,
		rowsComeFirst,
	} {
		step(c, b)
	}
}

// filter adds a condition, and reads the rows. The operator is typed as far as it is unique.
func (b *browser) filter(field, operator, text string) {
	b.t.Helper()
	b.unfold("#refine")
	b.press("#add-condition", "\r")
	b.press(".condition:last-child input", field)
	if operator != "is" {
		b.press(".condition:last-child select", operator)
	}
	if text != "" {
		b.press(".condition:last-child input:last-of-type", text)
	}
	b.press("#browse .primary", "\r")
}

// unfold presses a button that unfolds a form, unless the form is shown.
func (b *browser) unfold(button string) {
	b.t.Helper()
	b.see(button, ".")
	if b.await(fmt.Sprintf("document.querySelector(%q).ariaExpanded", button), ".+") == "false" {
		b.press(button, "\r")
	}
}

// open shows a collection anew, with further parameters.
func (b *browser) open(parameters string) {
	b.t.Helper()
	b.visit("collection=" + parameters)
	b.do(chromedp.Reload())
	b.see("#key-state", "at index|: |malformed")
}

// explain copies the command of a dialog, and runs it in a shell.
func (b *browser) explain(c *cluster, dialog, pattern, want string) {
	b.t.Helper()
	b.see(dialog+" .command code", pattern)
	b.press(dialog+" .command button", "\r")
	b.see(dialog+" .command button", "^Copied$")
	line, client := b.await("getSelection()", ".+"), c.command()
	shell := exec.Command("/bin/sh", "-c", line)
	shell.Dir, shell.Env = c.dir, append(client.Env, "PATH="+filepath.Dir(client.Path))
	if got, err := shell.CombinedOutput(); err != nil || !strings.Contains(string(got), want) {
		b.t.Errorf("%s: got %v, %s\nwant %s", line, err, got, want)
	}
}

func declaredColumns(c *cluster, b *browser) {
	b.see("#key-head", "^Key status placed customer total note to refunded agent Entry$")
	b.see("#key-rows", `^1 open 2030-01-01 02:00:00 \+01:00 Bo Lind 7919 null {.*} web \d+ 2 `)
	b.await(`document.querySelector("#key-rows time").title`, "^1893459600000$")
	b.await(`[...document.querySelectorAll("#key-rows td:nth-child(6)")]
		.map((e) => e.innerText + getComputedStyle(e, "::after").content)`, `^nullnone,gift wrapnone,"–"$`)
	entry := b.see("#key-rows tr:first-child td:last-child", `^\d+$`)
	b.press("#key-rows td:last-child button", "\r")
	b.see("#row-fields", `^Key 1 Within lines status open placed 2030-01-01 02:00:00 \+01:00 `+
		`1893459600000 .* note null to {.*} to.arrived 2030-01-02 02:00:00 \+01:00 refunded missing `)
	b.explain(c, "#row", "^tidelock log explain "+entry+"$", "command fill(1, 3)")
	b.look("typed-row")
	b.press("#row-close", "\r")
}

// origins runs the commands for rows whose entries no node knows.
func origins(c *cluster, b *browser) {
	keys := []string{
		`7`, `"7"`, `-5`, `"--help"`, `""`, `"true"`, `"it's $(echo x) \\ \"q\" !*"`, `"a\n\u0000é😀"`,
		`{"@bytes":"/w=="}`,
	}
	for i, key := range keys {
		b.await(fmt.Sprintf(`(await fetch("/v1/commands/word", { method: "POST", body: %q })).status`,
			fmt.Sprintf("[%s,%d]", key, 100+i)), "^200$")
	}
	for i, key := range keys {
		b.open("words&row=" + url.QueryEscape(key))
		b.explain(c, "#row", "^tidelock log explain --collection words --key[ =][ -~]+$",
			fmt.Sprintf(", %d)\n", 100+i))
	}
	c.run("client", "call", "line", "1", "tea")
	c.run("client", "call", "line", "2", "tea")
	for _, place := range []string{"lines", "lines&owner=1"} {
		b.open(place)
		b.press("#key-rows button", "\r")
		b.explain(c, "#row", "--collection lines --owner 1 --key tea$", `command line(1, "tea")`)
	}
}

func withoutClass(c *cluster, b *browser) {
	c.run("client", "call", "visit")
	b.open("visits")
	b.see("#key-rows", `^a 1893456000000 2030-01-01 01:00:00 \+01:00 2030-01-01 b .* `+
		`2100-01-01 01:00:00 \+01:00$`)
	b.look("untyped")
	for _, search := range []string{
		"by=at&from=2030-01-02", "by=day&from=2030-01-02", "by=at&equal1=2030-01-02T00:00Z",
		`where=[["at","=","2030-01-02"]]`, `where=[["day","=","2030-01-02"]]`,
		`where=[["@expires",">","2099-12"]]`,
	} {
		b.open("visits&" + search)
		b.see("#key-rows td:first-child", "^b$")
	}
}

func dateArithmetic(_ *cluster, b *browser) {
	for text, want := range map[string]string{
		"2030-03-31": "2030-03-30T23:00:00.000Z,2030-03-31T21:59:59.999Z", // the clocks change
		"2030-12":    "2030-11-30T23:00:00.000Z,2030-12-31T22:59:59.999Z",

		"2030-10-27 01:59":           "2030-10-26T23:59:00.000Z,2030-10-26T23:59:59.999Z",
		"2030-07-01 12:00:05 -03:30": "2030-07-01T15:30:05.000Z,2030-07-01T15:30:05.999Z",
		"2030-07-01T12:00:05.007Z":   "2030-07-01T12:00:05.007Z,2030-07-01T12:00:05.007Z",
		"2030-07-01 UTC":             "2030-07-01T00:00:00.000Z,2030-07-01T23:59:59.999Z",

		"2030-02-30": "undefined", "2030-01-01 24:00": "undefined", "2030": "undefined",
	} {
		b.await(fmt.Sprintf(`(await import("/ui/times.js")).spanOf(%q)
			?.map((ms) => new Date(ms).toISOString())`, text), "^"+want+"$")
	}
	b.await(`[0, 1909137600000, 2 ** 53, 0.5].map((await import("/ui/times.js")).date)
		.map((e) => e.textContent)`,
		`^1970-01-01 01:00:00 \+01:00,2030-07-01 14:00:00 \+02:00,9007199254740992,0.5$`)
}

func anyField(c *cluster, b *browser) {
	var calls strings.Builder
	for first := 1; first < 200_000; first += 1000 {
		fmt.Fprintf(&calls, `{"first":%d,"last":%d}`+"\n", first, first+999)
	}
	c.write("fill.jsonl", calls.String())
	c.run("client", "import", "fill.jsonl", "--command", "fill", "--batch", "1", "--timeout", "1m")
	b.open("orders")
	b.await(`[...document.querySelectorAll("#paths option")].map((o) => o.value)`,
		"^status,placed,.*,to.city,to.arrived,agent,@key,@value$")
	b.filter("to.city", "is", "Oslo")
	b.see("#key-state", "^50 matches in 152 rows, 199,848 not read yet, at")
	b.press("#next", "\r")
	b.see("#key-rows, #key-state", "^153 .* 50 matches in the next 150 rows")
	b.press("#previous", "\r")
	b.see("#key-rows", "^3 ")
	b.filter("total", ">", "99985")
	b.t.Log(b.see("#key-state", `^\d+ matches in 200,000 rows at .*`))
	b.look("filtered")
	b.filter("status", "is", "failed")
	b.see("#key-state", `^\d match(es)? in 40,000 rows of the index status at`)
	b.do(chromedp.Reload()) // the address has the filters
	b.await(`[...document.querySelectorAll(".condition :is(input, select)")].map((e) => e.value)`,
		"^to.city,=,Oslo,total,>,99985,status,=,failed$")

	b.open("orders&to=4")
	b.filter("note", "is n", "")
	b.see("#key-state", "^bad_arguments: where: condition 1: != needs a value")
	b.unfold("#refine")
	b.press(".condition select", "is nu")
	b.press("#browse .primary", "\r")
	b.see("#key-rows td:first-child", "^1$")
	b.open("orders&to=4")
	b.filter("note", "is m", "")
	b.see("#key-rows td:first-child", "^3$")
	b.open("orders&to=4")
	b.filter(markup, "contains", `" or true --`)
	b.see("#key-rows, #key-state", "^0 matches in 4 rows at")
	b.open("orders&where=[1]")
	b.see("#key-state", "the filter in the address is malformed")
}

func dateBounds(_ *cluster, b *browser) {
	b.open("orders&by=placed")
	b.unfold("#refine")
	b.press("#browse [name=from]", "2030-03-31\t2030-03-31\r")
	b.see("#key-rows time, #key-state",
		`^2030-03-31 00:00:00 \+01:00 .* 2030-03-31 23:00:00 \+02:00 23 rows at`)
	b.open("orders")
	b.filter("placed", "is", "2030-03-31")
	b.see("#key-state", "^23 matches in 200,000 rows")
	b.press(".condition input:last-of-type", "2030-02-30\r")
	b.see("#key-notice", "^placed is a time, but 2030-02-30 is no date")
}

func unfinished(_ *cluster, b *browser) {
	b.open("orders&scan=150000")
	b.filter("@key", "is", "199999")
	b.see("#key-notice, #key-state", "^The search is not finished: .* 50,000 rows are left. "+
		"Continue the search 0 matches in 150,000 rows, 50,000 not read yet")
	b.look("unfinished")
	b.press("#continue", "\r")
	b.see("#key-notice, #key-rows, #key-state", "^199999 .* 1 match in the next 50,000 rows at")
}

func rowsComeFirst(_ *cluster, b *browser) {
	b.do(chromedp.EmulateViewport(1024, 664))
	b.open("orders")
	b.await(`document.querySelector("#key-head").getBoundingClientRect().top < innerHeight / 2.5`,
		"true")
	b.look("rows")
	b.do(chromedp.EmulateViewport(390, 664))
	const fifthRowFits = `document.querySelector("#key-rows tr:nth-child(5)")
		.getBoundingClientRect().bottom < innerHeight`
	b.await(fifthRowFits, "true")
	b.filter("customer", "begins", "flo")
	b.see("#refine, #eval, #key-rows", `^Filters \(1\) 5 paid `)
	b.await(fifthRowFits+` && document.activeElement.id`, "^refine$")
	b.press("#refine", "\r")
	b.unfold("#show-eval")
	b.look("unfolded")
}
