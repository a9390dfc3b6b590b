package httpapi

import (
	"cmp"
	"crypto/sha256"
	"embed"
	"fmt"
	"net/http"
	"path"
	"strconv"
	"time"

	"github.com/tidelock-raft/tidelock/transport/api"
)

// pageFiles are the files of the page at /ui. They contain no data of the cluster.
//
//go:embed ui
var pageFiles embed.FS

// pagePolicy lets the page load its own files and ask its own origin, and nothing else. With
// trusted types, the browser refuses to parse a string as HTML.
const pagePolicy = "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; " +
	"connect-src 'self'; base-uri 'none'; form-action 'none'; frame-ancestors 'none'; " +
	"require-trusted-types-for 'script'; trusted-types 'none'"

// pageTypes are the media types by extension. Those of package mime depend on the system.
var pageTypes = map[string]string{
	".html": "text/html; charset=utf-8", ".css": "text/css; charset=utf-8",
	".js": "text/javascript; charset=utf-8", ".svg": "image/svg+xml",
}

// page answers with a file of the page.
func (x *exchange) page() error {
	name := cmp.Or(x.request.PathValue("file"), "index.html")
	content, err := pageFiles.ReadFile("ui/" + name)
	if err != nil {
		return problem(http.StatusNotFound, "no_route", "the page has no file %s", name)
	}
	if err := x.hold.Take(len(content), len(content)); err != nil {
		return err
	}
	tag := fmt.Sprintf(`"%.12x"`, sha256.Sum256(content))
	header := x.w.Header()
	header.Set("Content-Security-Policy", pagePolicy)
	header.Set("Cache-Control", "no-cache") // an upgrade changes the files under the same names
	header.Set("ETag", tag)
	_ = x.control.SetWriteDeadline(time.Now().Add(2 * api.StallTime)) // as in send
	if x.request.Header.Get("If-None-Match") == tag {
		x.w.WriteHeader(http.StatusNotModified)
		return nil
	}
	header.Set("Content-Type", pageTypes[path.Ext(name)])
	header.Set("Content-Length", strconv.Itoa(len(content)))
	_, _ = x.w.Write(content) // an error ends the connection
	return nil
}
