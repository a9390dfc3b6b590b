package webhook

import (
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"os"
	"regexp"
	"strings"
	"unicode"
	"unicode/utf8"
)

// The limits of a file of secrets.
const (
	maxSecrets   = 2
	maxFileBytes = 4 << 10
)

// pastes describes the lines that have more than a secret. The = that pads base64 is none of them.
var pastes = []struct{ pattern, how string }{
	{`^["'\x60“‘„].*["'\x60”’“][,;]?$`, "is in quotes"},
	{`^((export|set) +)?[A-Za-z_][\w.-]* *=[^=]`, "has the form NAME=value"},
}

// howPasted says what a line has besides its secret, or returns an empty string.
func howPasted(line string) string {
	for _, p := range pastes {
		if regexp.MustCompile(p.pattern).MatchString(line) {
			return p.how
		}
	}
	return ""
}

// WarnOfSecrets logs the secrets that look as if more than the secret was pasted. They are used as
// they are, because a sender may have such a secret.
func (w *Webhook) WarnOfSecrets() { w.warnOfPasted(w.secrets()) }

func (w *Webhook) warnOfPasted(keys [][]byte) {
	if w.config.Scheme == schemeStandard { // parseSecrets has refused those, and decoded the others
		return
	}
	for i, key := range keys {
		if how := howPasted(string(key)); how != "" {
			w.log.Warn("a secret "+how+", and the whole line is used; the file should have only the "+
				"secret itself", "webhook", w.name, "file", w.config.SecretFile, "secret", i+1)
		}
	}
}

// readSecrets returns the keys in the file of a webhook.
func readSecrets(c Config) ([][]byte, error) {
	f, err := os.Open(c.SecretFile)
	if err != nil {
		return nil, fmt.Errorf("secret_file: %w", err)
	}
	defer f.Close()
	text, err := io.ReadAll(io.LimitReader(f, maxFileBytes+1))
	if err != nil {
		return nil, fmt.Errorf("secret_file: %w", err)
	}
	keys, err := parseSecrets(string(text), c.Scheme)
	if err != nil {
		return nil, fmt.Errorf("secret_file %s: %w", c.SecretFile, err)
	}
	return keys, nil
}

// parseSecrets returns a key for each line. It ignores a byte order mark, empty lines, lines that
// begin with #, and white space around a secret.
func parseSecrets(text, scheme string) (keys [][]byte, err error) {
	if len(text) > maxFileBytes {
		return nil, fmt.Errorf("the file has more than %d bytes", maxFileBytes)
	}
	for line := range strings.Lines(strings.ReplaceAll(text, "\r", "\n")) {
		if line = strings.TrimSpace(strings.TrimPrefix(line, "\ufeff")); line == "" || line[0] == '#' {
			continue
		}
		if !utf8.ValidString(line) || strings.ContainsFunc(line, unicode.IsControl) {
			return nil, errors.New("the file is not text in UTF-8")
		}
		key := []byte(line)
		if scheme == schemeStandard {
			encoded := strings.TrimRight(strings.TrimPrefix(line, "whsec_"), "=")
			if key, err = base64.RawStdEncoding.DecodeString(encoded); err != nil || len(key) == 0 {
				if how := howPasted(line); how != "" {
					return nil, fmt.Errorf("secret %d is not base64: it %s", len(keys)+1, how)
				}
				return nil, fmt.Errorf("secret %d is not base64, with or without whsec_ in front", len(keys)+1)
			}
		}
		keys = append(keys, key)
	}
	if len(keys) == 0 || len(keys) > maxSecrets {
		return nil, fmt.Errorf("the file has %d secrets, want 1 or %d lines that do not begin with #",
			len(keys), maxSecrets)
	}
	return keys, nil
}
