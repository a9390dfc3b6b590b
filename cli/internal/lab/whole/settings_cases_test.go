package whole

import (
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"
)

func TestHTTPSetsAMachineAtEveryAddress(t *testing.T) {
	withShop(t, func(t *testing.T, f *fleet, addresses []string) {
		for i, at := range addresses {
			post := func(path, body, want string) {
				t.Helper()
				response := must(f.web.Do(must(http.NewRequest("POST", "http://"+at+path,
					strings.NewReader(body)))))
				defer response.Body.Close()
				got := fmt.Sprint(response.StatusCode, " ", string(must(io.ReadAll(response.Body))))
				if !strings.Contains(got, want) {
					t.Errorf("%s%s %.80s: got %.500s, want %s", at, path, body, got, want)
				}
			}
			const set = "/v1/cluster/set-machine"
			long := fmt.Sprintf(`["%d%s"]`, i, strings.Repeat("k", 1000))
			post(set, `{"name":"shop","max_size":1024}`, `200 {"machine":"shop","max_size":1024`)
			post(shopPath+"/commands/add", long, `507 {"error":"machine-full","message":"machine shop `)
			f.wantAnswer("GET", at+"/v1/machines", `"max_size":1024`)
			post(set, `{"name":"shop","max_size":0,"replicas":5}`, "5 replicas need")
			post(shopPath+"/commands/add", long, "507 ")
			post(set, `{"name":"shop","max_size":0}`, "200 ")
			post(shopPath+"/commands/add", long, "200 ")
			post(set, `{"name":"shop","maxsize":1024}`, "400 ")
			post(set, `{"name":"shop","nodes":[1,2]}`, "400 ")
			post(set, `{"name":"shop","nodes":[1,2,9]}`, "node 9 is not a member")
			post(set, `{"name":"none","replicas":1}`, "not_found")
			post("/v1/cluster/upgrade", "", `"left":[]`)
		}
	})
}
