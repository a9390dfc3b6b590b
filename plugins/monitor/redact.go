package monitor

import (
	"strconv"
	"strings"

	"github.com/tidelock-raft/tidelock/core/quote"
)

const (
	redacted = "REDACTED"
	// secretWords are parts of the names of secrets.
	secretWords = `passw|passphrase|pwd|secret|token|credential|authorization|signature|dsn|` +
		`(?:api|access|account|private)[-_.]?key`
	// minSecretBytes is the length from which a secret is searched for in the log. A shorter value
	// would match other text.
	minSecretBytes = 6
)

var (
	secretName = quote.Pattern(`(?i)` + secretWords + `|(key|auth|headers|pass)$`)
	// secretPair matches name=value and "name":"value" in URLs and in lines of the log.
	secretPair = quote.Pattern(
		`(?i)((?:` + secretWords + `)[\w-]*(?:=|":))("(?:[^"\\\n]|\\.)*"|[^\s&;,"\\}]+)`)
	userInURL = quote.Pattern(`://[^\s/"]+@`)
)

// Redact returns a copy of settings without secrets: the values of names such as password, token
// and key, parameters with such names, and users and passwords in URLs.
func Redact(settings map[string]string) map[string]string {
	clean := make(map[string]string, len(settings))
	for name, value := range settings {
		clean[name] = redactText(value)
		if isSecret(name) && value != "" {
			clean[name] = redacted
		}
	}
	return clean
}

// isSecret reports whether a setting is a secret. The path of a TLS key file is not.
func isSecret(name string) bool {
	return secretName().MatchString(name) && !strings.HasSuffix(name, "tls.key")
}

func redactText(text string) string {
	text = userInURL().ReplaceAllString(text, "://"+redacted+"@")
	return secretPair().ReplaceAllStringFunc(text, func(pair string) string {
		name := secretPair().FindStringSubmatch(pair)[1]
		if strings.HasSuffix(name, ":") { // JSON stays valid
			return name + strconv.Quote(redacted)
		}
		return name + redacted
	})
}

// redactLog is redactText that also removes the secrets among settings, wherever they appear.
func redactLog(text string, settings map[string]string) string {
	for name, value := range settings {
		if isSecret(name) && len(value) >= minSecretBytes {
			quoted := strconv.Quote(value)
			text = strings.NewReplacer(value, redacted, quoted[1:len(quoted)-1], redacted).Replace(text)
		}
	}
	return redactText(text)
}
