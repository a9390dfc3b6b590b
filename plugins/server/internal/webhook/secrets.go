package webhook

import (
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"unicode"
	"unicode/utf8"
)

// The limits of a file of secrets.
const (
	maxSecrets   = 2
	maxFileBytes = 4 << 10
)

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
			line = strings.TrimRight(strings.TrimPrefix(line, "whsec_"), "=")
			if key, err = base64.RawStdEncoding.DecodeString(line); err != nil || len(key) == 0 {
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
