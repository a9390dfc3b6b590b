package outbox

import (
	"maps"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/tidelock-raft/tidelock/scripting"
)

// target returns the URL of a request whose path Policy.admit has returned.
func (s *Service) target(path, query string) string {
	text := s.url.Scheme + "://" + s.url.Host + s.url.EscapedPath()
	if path != "" {
		text = strings.TrimSuffix(text, "/") + path
	}
	if query = strings.Trim(query+"&"+s.url.RawQuery, "&"); query != "" {
		text += "?" + query
	}
	return text
}

// answerHeaders returns the headers of a response that the script gets, redacted. A header that
// does not fit into scripting.MaxAnswerHeaders is left out.
func (s *Service) answerHeaders(h http.Header, clean *redactor) scripting.HeaderLines {
	kept, size := map[string]string{}, 0
	for _, key := range slices.Sorted(maps.Keys(h)) {
		name := strings.ToLower(key)
		if !s.lists(name) {
			continue
		}
		text := string(clean.redact([]byte(strings.ReplaceAll(strings.Join(h[key], ", "), "\t", " "))))
		line := len(name) + len(": \n") + len(text)
		if size+line <= scripting.MaxAnswerHeaders && scripting.CheckHeader(name, text) == nil {
			kept[name], size = text, size+line
		}
	}
	return scripting.JoinHeaders(kept)
}

// waitsOf returns a Response with what the header Retry-After asks for. Only 429 and 503 are
// about the whole service.
func waitsOf(status int, h http.Header, now time.Time) Response {
	switch wait := retryAfter(h, now); {
	case status == http.StatusTooManyRequests || status == http.StatusServiceUnavailable:
		return Response{Pause: wait}
	case status >= http.StatusMultipleChoices:
		return Response{Delay: wait}
	}
	return Response{}
}

// retryAfter returns the time that a response asks for, at most MaxPause. A date counts from the
// response's Date if it has one, because the two clocks may differ.
func retryAfter(h http.Header, now time.Time) time.Duration {
	text := h.Get("Retry-After")
	if text == "" {
		return 0
	}
	if strings.Trim(text, "0123456789") == "" {
		seconds, _ := strconv.ParseUint(text, 10, 32) // the maximum if it is too large
		return min(time.Duration(seconds)*time.Second, MaxPause)
	}
	until, err := http.ParseTime(text)
	if err != nil {
		return 0
	}
	if sent, err := http.ParseTime(h.Get("Date")); err == nil {
		now = sent
	}
	return max(0, min(until.Sub(now), MaxPause))
}
