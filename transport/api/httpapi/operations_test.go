package httpapi_test

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/scripting"
)

func TestTypesReachOpenAPIAndURLs(t *testing.T) {
	url := machine(t, scripting.Source{Name: "x.lua", Text: []byte(`
return { name = "x", version = 1, commands = { none = function() end }, queries = {
  --- Returns its arguments.
  ---@param s string
  ---@param n? integer how many (default 5)
  ---@param list? boolean[]
  ---@return { s: string, n?: integer, list?: boolean[], empty: table<string, number> }?
  echo = function(s, n, list) return { s = s, n = n, list = list, empty = {} } end,
} }`)})
	echo := validDocument(t, url).Paths.Find("/v1/queries/echo").Post
	body := echo.RequestBody.Value.Content.Get("application/json").Schema.Value
	n := body.Properties["n"].Value
	if echo.Description != "Returns its arguments." || strings.Join(body.Required, ",") != "s" ||
		!n.Type.Is("integer") || n.Default != 5.0 || n.Description != "how many" {
		t.Errorf("operation %+v with n %+v", echo, n)
	}
	_, text := ask(t, "GET", url+"/v1/queries/echo?s=1&n=2&list=[true]", "")
	var answer any
	err := json.Unmarshal([]byte(text), &answer)
	if err == nil {
		content := echo.Responses.Status(200).Value.Content.Get("application/json")
		err = content.Schema.Value.VisitJSON(answer)
	}
	if err != nil || !strings.Contains(text, `{"empty":{},"list":[true],"n":2,"s":"1"}`) {
		t.Errorf("got %s, error %v", text, err)
	}
	response, text := ask(t, "GET", url+"/v1/queries/echo?s=1&n=two", "")
	if response.StatusCode != 400 || !strings.Contains(text, "n must be integer?") {
		t.Errorf("got %d %s", response.StatusCode, text)
	}
}

func TestClassesAndAliasesReachOpenAPIAndURLs(t *testing.T) {
	url := machine(t, scripting.Source{Name: "x.lua", Text: []byte(`---@alias Id integer
---@class Node
---@field size 1|2
---@field next? Node

---@param id Id
---@param node? Node
local function echo(id, node) return { id, node } end
return { name = "x", version = 1, commands = { echo = echo }, queries = { echo = echo } }`)})
	echo := validDocument(t, url).Paths.Find("/v1/commands/echo").Post
	body := echo.RequestBody.Value.Content.Get("application/json").Schema.Value
	id, node := body.Properties["id"].Value, body.Properties["node"].Value
	if !id.Type.Is("integer") || strings.Join(node.Required, ",") != "size" {
		t.Errorf("got the schemas %+v and %+v", id, node)
	}
	methods := map[string]string{"/v1/queries/echo": "GET", "/v1/commands/echo": "POST"}
	for path, method := range methods {
		for arguments, want := range map[string]string{
			"?id=1":                         `"value":[1]`,
			"?id=1&node=%7B%22size%22:2%7D": `"value":[1,{"size":2}]`,
			"?id=1&node=%7B%22size%22:3%7D": "node.size must be 1|2, got 3",
			"?id=one":                       "id must be Id",
		} {
			if _, text := ask(t, method, url+path+arguments, ""); !strings.Contains(text, want) {
				t.Errorf("%s%s: got %s, want %s", path, arguments, text, want)
			}
		}
	}
}
