// Orders serves the page of the order service, and passes its requests on to a cluster that runs
// orders.lua. It also stands in for the two providers that such a service has: an issuer that signs
// a token for any name, and a payment service. So it listens on loopback only.
//
// Read next: README.md.
package main

import (
	"embed"
	"flag"
	"fmt"
	"log"
	"net/http"
	"net/http/httputil"
	"strings"
	"sync/atomic"
	"time"
)

//go:embed index.html
var page embed.FS

// maxBody bounds the bytes of a request.
const maxBody = 64 << 10

func main() {
	port := flag.Int("port", 8000, "port of the page and the mocks, as in config.ini")
	nodes := flag.String("nodes", "127.0.0.1:8101,127.0.0.1:8102,127.0.0.1:8103", "their addresses")
	flag.Parse()
	address := fmt.Sprint("127.0.0.1:", *port)
	log.Printf("open http://%s", address)
	web := &http.Server{
		Addr: address, Handler: handler("http://"+address, strings.Split(*nodes, ",")),
		ReadHeaderTimeout: time.Minute,
	}
	log.Fatal(web.ListenAndServe())
}

// handler returns the handler for a URL. It uses the nodes in turn, so a request that the page
// repeats goes to another one.
func handler(url string, nodes []string) http.Handler {
	var turn atomic.Uint64
	proxy := &httputil.ReverseProxy{Rewrite: func(r *httputil.ProxyRequest) {
		r.Out.URL.Scheme, r.Out.URL.Host = "http", nodes[turn.Add(1)%uint64(len(nodes))]
	}}
	mux, issuer := http.NewServeMux(), newIssuer(url)
	mux.Handle("GET /{$}", http.FileServerFS(page))
	mux.Handle("/v1/commands/", proxy)
	mux.Handle("/v1/queries/", proxy)
	mux.Handle("/v1/stream-cookie", proxy)
	mux.HandleFunc("GET /.well-known/openid-configuration", issuer.describe)
	mux.HandleFunc("GET /keys", issuer.publish)
	mux.HandleFunc("POST /login", issuer.login)
	mux.Handle("POST /charges", &payments{charges: map[string]string{}})
	return http.MaxBytesHandler(mux, maxBody)
}
