package httpapi_test

import (
	"net/http"
	"os"
	"strings"
	"testing"
)

func TestPageIsServedWithItsPolicy(t *testing.T) {
	url := machine(t, shop)
	files, err := os.ReadDir("ui")
	if err != nil {
		t.Fatal(err)
	}
	routes := []string{"/ui", "/ui/"}
	for _, f := range files {
		routes = append(routes, "/ui/"+f.Name())
	}
	for _, route := range routes {
		r, _ := ask(t, "GET", url+route, "")
		if r.StatusCode != http.StatusOK || r.Request.URL.Path != route ||
			r.Header.Get("Content-Type") == "" ||
			!strings.HasPrefix(r.Header.Get("Content-Security-Policy"), "default-src 'none'") {
			t.Errorf("%s: got %s at %s with %v", route, r.Status, r.Request.URL, r.Header)
		}
		r, _ = ask(t, "GET", url+route, "", "If-None-Match: "+r.Header.Get("ETag"))
		if r.StatusCode != http.StatusNotModified {
			t.Errorf("%s with its tag: got %s, want 304", route, r.Status)
		}
	}
	if r, _ := ask(t, "GET", url+"/ui/none.js", ""); r.StatusCode != http.StatusNotFound {
		t.Errorf("got %s for a missing file, want 404", r.Status)
	}
}

func TestStateAndParametersAreListed(t *testing.T) {
	url := machine(t, shop)
	ask(t, "POST", url+"/v1/commands/order", `["a","tea"]`)
	ask(t, "POST", url+"/v1/commands/order", `["b","jam"]`)
	for route, want := range map[string]string{
		"/v1/state":                            `[{"name":"orders","rows":2}]`,
		"/v1/state/orders?limit=1":             `{"next":"AmI","rows":[["a",{"item":"tea"}]]}`,
		"/v1/state/orders?cursor=AmI":          `{"rows":[["b",{"item":"jam"}]]}`,
		"/v1/state/orders?prefix=a":            `{"rows":[["a",{"item":"tea"}]]}`,
		"/v1/state/orders?limit=x":             `limit must be a positive integer`,
		"/v1/state/orders?reverse=true&skip=1": `"count":2,"rows":[["a",{"item":"tea"}]]}`,
		"/v1/state/orders?from=b":              `"count":1,"rows":[["b",`,
		"/v1/state/orders?by=item":             `has no order`,
		"/v1/state/orders?skip=-1":             `skip must be an integer`,
		"/v1/state/orders?scan=1":              `want a JSON list`,
		"/v1/state/orders?where=[]&scan=x":     `scan must be an integer`,
		"/v1/state/orders?where=[]&scan=1":     `"filter":{"left":1,"read":1,"stopped":true},"next":`,
		"/openapi.json":                        `"x-parameters":["id","item","count"]`,

		"/v1/state/orders?where=[[%22item%22,%22=%22,%22jam%22]]": `"rows":[["b",{"item":"jam"}]]`,
	} {
		if _, got := ask(t, "GET", url+route, ""); !strings.Contains(got, want) {
			t.Errorf("%s: got %s, want %s", route, got, want)
		}
	}
}

func TestRootLeadsToThePage(t *testing.T) {
	url := machine(t, shop)
	r, _ := ask(t, "GET", url+"/", "", "Accept: text/html,*/*;q=0.8")
	if r.StatusCode != http.StatusOK || r.Request.URL.Path != "/ui" {
		t.Errorf("a browser: got %s at %s", r.Status, r.Request.URL)
	}
	r, text := ask(t, "GET", url+"/", "")
	if r.StatusCode != http.StatusNotFound || !strings.Contains(text, "/ui") {
		t.Errorf("a program: got %s, %s", r.Status, text)
	}
}
