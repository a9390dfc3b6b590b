package outbox

import (
	"bytes"
	"cmp"
	"html"
	"net/url"
	"regexp"
	"slices"
	"strings"
)

const (
	redacted = "REDACTED"
	// minSecretValue is the length from which a value in the query of a URL is redacted by itself.
	minSecretValue = 8
)

// redactor removes the parts of a service's URL from a text. The error pages of servers and proxies
// quote them, and a script may show an answer to anyone.
type redactor struct{ parts *regexp.Regexp }

func newRedactor(u *url.URL) redactor {
	parts := []string{u.Scheme + "://" + u.Host + u.RequestURI(), u.Scheme + "://" + u.Host}
	if strings.ContainsAny(u.Host, ".:") { // a host such as bank is also a word
		parts = append(parts, u.Host)
	}
	if strings.ContainsAny(u.Hostname(), ".:") {
		parts = append(parts, u.Hostname())
	}
	parts = append(parts, u.RequestURI(), u.EscapedPath(), u.Path, u.RawQuery)
	for _, values := range u.Query() {
		isShort := func(v string) bool { return len(v) < minSecretValue }
		parts = append(parts, slices.DeleteFunc(values, isShort)...)
	}
	var patterns []string
	for _, part := range slices.DeleteFunc(parts, func(p string) bool { return len(p) < 2 }) {
		inJSON := strings.ReplaceAll(part, "/", `\/`)
		for _, form := range []string{part, html.EscapeString(part), inJSON} {
			patterns = append(patterns, regexp.QuoteMeta(strings.ToValidUTF8(form, "\uFFFD")))
		}
	}
	slices.SortFunc(patterns, func(a, b string) int { return cmp.Compare(len(b), len(a)) })
	return redactor{regexp.MustCompile("(?i)" + strings.Join(patterns, "|"))} // they are quoted
}

// redact replaces each part that is not the beginning of a longer word.
func (r redactor) redact(text []byte) []byte {
	var clean bytes.Buffer
	from := 0
	for _, at := range r.parts.FindAllIndex(text, -1) {
		if end := at[1]; end == len(text) || !isAlphanumeric(text[end-1]) || !isAlphanumeric(text[end]) {
			clean.Write(text[from:at[0]])
			clean.WriteString(redacted)
			from = end
		}
	}
	clean.Write(text[from:])
	return clean.Bytes()
}

func isAlphanumeric(b byte) bool { return '0' <= b && b <= '9' || 'a' <= b|0x20 && b|0x20 <= 'z' }
