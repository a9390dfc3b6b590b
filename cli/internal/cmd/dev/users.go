package dev

import (
	"context"
	"strings"

	"github.com/tidelock-raft/tidelock/cli/internal/connect"
	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/core/access"
)

// as is the command that sets the results of ctx.user() and ctx.claims().
func (s *shell) as(_ context.Context, args []string) error {
	switch {
	case len(args) == 0:
	case args[0] == "off" && len(args) == 1:
		s.user, s.claims = "", ""
	case !access.IsName(args[0]) && !access.IsEndUser(args[0]):
		return exit.Usagef("want off, or the name of a user such as ann or app:ann, got %.40q", args[0])
	default:
		claims, err := parseClaims(args[1:])
		if err != nil {
			return err
		}
		if s.user, s.claims = args[0], claims; len(args) == 1 && !access.IsEndUser(s.user) {
			s.claims = "" // an end user always has some
		}
	}
	switch {
	case s.user == "":
		s.printf("calls have no user")
	case s.claims == "":
		s.printf("calls are made by %s", s.user)
	default:
		s.printf("calls are made by %s with the claims %s", s.user, s.claims)
	}
	return nil
}

// parseClaims converts one JSON object, or words such as tenant=acme, to a JSON object.
func parseClaims(words []string) (string, error) {
	claims := map[string]any{}
	for _, word := range words {
		name, text, isPair := strings.Cut(word, "=")
		if isPair = isPair && !strings.HasPrefix(word, "{"); !isPair {
			text = word
		}
		values, err := connect.Literals([]string{text})
		if err != nil {
			return "", err
		}
		switch object, isObject := values[0].(map[string]any); {
		case isPair && name != "":
			claims[name] = values[0]
		case isObject && len(words) == 1:
			claims = object
		case word != "{}":
			return "", exit.Usagef(`want claims as tenant=acme or '{"tenant":"acme"}', got %.40q`, word)
		}
	}
	if len(claims) == 0 {
		return "{}", nil
	}
	text := connect.JSON(claims)
	if len(text) > access.MaxClaims {
		return "", exit.Usagef("the claims have %d bytes of JSON, at most %d are allowed", len(text),
			access.MaxClaims)
	}
	return text, nil
}
