package outbox

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/tidelock-raft/tidelock/core/quote"
)

const (
	redacted = "REDACTED"
	// minSecretValue is the length from which a value of a query or a header is redacted by itself.
	// The only value of a query is redacted from two characters on.
	minSecretValue = 8
	// minSecretWord is the length from which a segment of a path is redacted by itself although it
	// has no digit or capital. Shorter ones, such as transfers, also occur in the codes of errors.
	minSecretWord = 20
)

// publicHeader matches the names of headers whose values are no secrets, and which scripts read.
var publicHeader = quote.Pattern(`(?i)^(content-type|user-agent|accept(-.*)?|.*version)$`)

// redactor removes the parts of a service's URL and the values of its headers from a text. The
// error pages of servers and proxies quote them, and a script may show an answer to anyone.
type redactor struct {
	secrets []string // of the headers
	parts   *regexp.Regexp
}

// redactorFor returns the redactor for a request with the headers of the file. It keeps the last
// one, because the file seldom changes.
func (s *Service) redactorFor(h http.Header) (*redactor, error) {
	secrets := secretsIn(h)
	if last := s.redactor.Load(); last != nil && slices.Equal(last.secrets, secrets) {
		return last, nil
	}
	r, err := newRedactor(s.url, secrets)
	if err == nil {
		s.redactor.Store(r)
	}
	return r, err
}

// secretsIn returns the values of headers, also without a scheme such as Bearer, in sorted order.
func secretsIn(h http.Header) (secrets []string) {
	for name, values := range h {
		if publicHeader().MatchString(name) {
			continue
		}
		for _, v := range values {
			_, credentials, _ := strings.Cut(v, " ")
			secrets = append(secrets, v, strings.TrimSpace(credentials))
		}
	}
	slices.Sort(secrets)
	return slices.DeleteFunc(secrets, func(v string) bool { return len(v) < minSecretValue })
}

// tokensIn returns the segments of a path that may be secrets.
func tokensIn(path string) []string {
	return slices.DeleteFunc(strings.Split(path, "/"), func(segment string) bool {
		isWord := segment == strings.ToLower(segment) && !strings.ContainsAny(segment, "0123456789")
		return len(segment) < minSecretValue || isWord && len(segment) < minSecretWord
	})
}

func newRedactor(u *url.URL, secrets []string) (*redactor, error) {
	parts := []string{u.Scheme + "://" + u.Host + u.RequestURI(), u.Scheme + "://" + u.Host}
	if strings.ContainsAny(u.Host, ".:") { // a host such as bank is also a word
		parts = append(parts, u.Host)
	}
	if strings.ContainsAny(u.Hostname(), ".:") {
		parts = append(parts, u.Hostname())
	}
	parts = append(parts, u.RequestURI(), u.EscapedPath(), u.Path, u.RawQuery)
	parts = slices.Concat(parts, tokensIn(u.Path), secrets)
	values := valuesIn(u.RawQuery)
	words := map[string]bool{} // they are too short to look for within other words
	for _, v := range values {
		decoded, _ := url.QueryUnescape(v) // empty if it cannot be decoded
		if len(v) >= minSecretValue {
			parts = append(parts, v, decoded)
		} else if len(values) == 1 {
			words[v], words[decoded] = true, true
		}
	}
	parts = slices.AppendSeq(parts, maps.Keys(words))
	slices.SortFunc(parts, func(a, b string) int { return cmp.Compare(len(b), len(a)) })
	var patterns []string
	for _, part := range slices.DeleteFunc(parts, func(p string) bool { return len(p) < 2 }) {
		var pattern strings.Builder
		if words[part] && isAlphanumeric(part[0]) {
			pattern.WriteString(`\b`)
		}
		for _, r := range part {
			pattern.WriteString(patternOf(r))
		}
		patterns = append(patterns, pattern.String())
	}
	all, err := regexp.Compile("(?i)" + strings.Join(patterns, "|"))
	if err != nil { // they are quoted, so only their size can be wrong; err has the secrets
		return nil, errors.New("url and headers_file are too long to be redacted in answers")
	}
	return &redactor{secrets: secrets, parts: all}, nil
}

// valuesIn returns the values of a query as they are written. A name without one counts as a value.
func valuesIn(query string) (values []string) {
	for field := range strings.FieldsFuncSeq(query, func(r rune) bool { return r == '&' }) {
		name, value, _ := strings.Cut(field, "=")
		values = append(values, cmp.Or(strings.TrimRight(value, "="), name))
	}
	return values
}

// patternOf matches a character as it is, and as URLs, HTML, JSON and JavaScript escape it.
func patternOf(r rune) string {
	if r < utf8.RuneSelf && isAlphanumeric(byte(r)) {
		return string(r)
	}
	var inURL string
	for _, b := range []byte(string(r)) {
		inURL += fmt.Sprintf("%%(?:25)*%02x", b)
	}
	if r == ' ' {
		inURL += `|\+`
	}
	inHTML := fmt.Sprintf("#0*%d|#x0*%x", r, r)
	if name := entities[r]; name != "" {
		inHTML += "|" + name
	}
	return fmt.Sprintf(`(?:%s|&(?:amp;)*(?:%s);|\\+[ux]0*%x|\\*%s)`, inURL, inHTML, r,
		regexp.QuoteMeta(string(r)))
}

// entities has the names that HTML escapers use for characters of URLs.
var entities = map[rune]string{
	'&': "amp", '<': "lt", '>': "gt", '"': "quot", '\'': "apos", '/': "sol", ':': "colon",
	'.': "period", '?': "quest", '=': "equals", '_': "lowbar", '%': "percnt", '+': "plus",
}

// jsonScalar matches a string, number or literal of valid JSON.
var jsonScalar = quote.Pattern(`"(?:[^"\\]|\\.)*"|[^\s"{}\[\],:]+`)

// redact replaces the parts in a text. In a JSON object or array, a value that this would make
// invalid, such as a number, becomes a string, so that a script can still decode the text.
func (r *redactor) redact(text []byte) []byte {
	clean := r.replace(text)
	if bytes.Equal(clean, text) || !bytes.ContainsAny(text, "{[") || json.Valid(clean) ||
		!json.Valid(text) {
		return clean
	}
	clean = jsonScalar().ReplaceAllFunc(text, func(value []byte) []byte {
		if value = r.replace(value); json.Valid(value) {
			return value
		}
		return []byte(`"` + redacted + `"`)
	})
	return r.replace(clean) // a part may span several values
}

// replace replaces each part that is not the beginning of a longer word.
func (r *redactor) replace(text []byte) []byte {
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
