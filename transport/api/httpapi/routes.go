package httpapi

import (
	"net/http"
	"strings"

	"github.com/tidelock-raft/tidelock/scripting/value/reserved"
)

// route is a line of the table of routes.
type route struct {
	pattern string // an http.ServeMux pattern
	handle  func(x *exchange) error
}

// table returns all routes. A GET that writes to the log must be known to guard.isForeignWrite.
func table() []route {
	return []route{
		{"POST /v1/commands/{name}", (*exchange).command},
		{"GET /v1/queries/{name}", (*exchange).query},
		{"POST /v1/queries/{name}", (*exchange).query},
		{batchPattern, (*exchange).batch},
		{sharedPattern, (*exchange).batches},
		{"POST /v1/sessions", (*exchange).openSession},
		{"DELETE /v1/sessions/{session}", (*exchange).closeSession},
		{streamsPattern, (*exchange).streams},
		{"GET /v1/watch", (*exchange).watch},
		{"GET /v1/watch/{topic...}", (*exchange).watch},
		{"GET /v1/watch-keys/{prefix...}", (*exchange).watchKeys},
		{"GET /v1/identity", (*exchange).identity},
		{"POST /v1/stream-cookie", (*exchange).setCookie},
		{"DELETE /v1/stream-cookie", (*exchange).deleteCookie},
		{"GET /v1/state", inspect(reserved.Collections)},
		{"GET /v1/state/{collection}", (*exchange).rows},
		{"POST /v1/eval", (*exchange).eval},
		{"GET /v1/script", inspect(reserved.Files)},
		{"GET /v1/script/stats", statistics(reserved.Stats, "function")},
		{"GET /v1/script/logs", statistics(reserved.Logs, "cursor")},
		{"GET /v1/timers", inspect(reserved.Timers, 100)},
		{"GET /v1/machines", (*exchange).listMachines},
		{"GET " + machinePath, (*exchange).findMachine},
		{"PUT " + machinePath, (*exchange).createMachine},
		{"DELETE " + machinePath, (*exchange).dropMachine},
		{"GET /v1/users", (*exchange).users},

		{"GET /v1/cluster/status", cluster("status")},
		{"GET /v1/cluster/members", cluster("members")},
		{"GET /v1/cluster/nodes", (*exchange).nodes},
		{"GET /v1/cluster/why", cluster("why")},
		{"GET /v1/cluster/health", cluster("health")},
		{"POST /v1/cluster/change", cluster("change")},
		{"POST /v1/cluster/transfer", cluster("transfer")},
		{"POST /v1/cluster/resync", cluster("resync")},
		{"POST /v1/cluster/upgrade", cluster("upgrade")},
		{"POST /v1/cluster/set-machine", cluster("set-machine")},

		{"POST /set", (*exchange).keyValue},
		{"GET /get", (*exchange).keyValue},
		{"GET /del", (*exchange).keyValue},
		{"POST /del", (*exchange).keyValue},
		{"DELETE /del", (*exchange).keyValue},
		{"GET /entry", (*exchange).keyValue},
		{"GET /keys", (*exchange).keyValue},
		{"POST /txn", (*exchange).keyValue},

		{"GET /metrics", (*exchange).metrics},
		{"GET /v1/metrics/recent", report(jsonType, recentOf)},
		{"GET /v1/debug/log", report(textType, Monitor.Log)},
		{"GET /v1/debug/config", report(jsonType, Monitor.Settings)},
		{"GET /v1/debug/pprof/{profile}", (*exchange).profile},

		{"GET /status", cluster("status")},
		{"GET /livez", (*exchange).live},
		{"GET /readyz", (*exchange).ready},
		{"GET /safez", (*exchange).safe},
		{"GET /openapi.json", (*exchange).openAPI},
		{"GET /ui", (*exchange).page},
		{"GET /ui/{file...}", (*exchange).page},
	}
}

// routes returns the handler of all routes.
func (s *Server) routes() http.Handler {
	mux := http.NewServeMux()
	for _, r := range table() {
		handle := func(w http.ResponseWriter, request *http.Request) { s.serve(w, request, r.guarded) }
		method, path, _ := strings.Cut(r.pattern, " ")
		if isProbe(path) {
			mux.HandleFunc(path, handle)
			continue
		}
		mux.HandleFunc(r.pattern, handle)
		if r.isOfMachine() {
			mux.HandleFunc(method+" "+pathOn("{machine}", path), handle)
		}
	}
	mux.HandleFunc("/", func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/" && r.Method == http.MethodGet &&
			strings.Contains(r.Header.Get("Accept"), "text/html") {
			http.Redirect(w, r, "/ui", http.StatusFound)
			return
		}
		s.serve(w, r, func(x *exchange) error { return x.notFound(mux) })
	})
	return mux
}

// notFound returns the error of a request without a route: its path is unknown, or its method.
func (x *exchange) notFound(mux *http.ServeMux) error {
	var allowed []string
	methods := []string{http.MethodGet, http.MethodPost, http.MethodPut, http.MethodDelete}
	for _, method := range methods {
		other := x.request.Clone(x.request.Context())
		other.Method = method
		if _, pattern := mux.Handler(other); pattern != "/" {
			allowed = append(allowed, method)
		}
	}
	if x.request.URL.Path == "/" {
		return problem(http.StatusNotFound, "no_route",
			"no route /; GET /openapi.json lists the routes, and /ui is the page")
	}
	if len(allowed) == 0 {
		name, _, _ := cutMachine(x.request.URL.Path)
		return problem(http.StatusNotFound, "no_route", "no route %s; GET %s lists the routes",
			x.request.URL.Path, pathOn(name, "/openapi.json"))
	}
	x.w.Header().Set("Allow", strings.Join(allowed, ", "))
	return problem(http.StatusMethodNotAllowed, "method", "this route does not accept %s; use %s",
		x.request.Method, strings.Join(allowed, " or "))
}
