package access

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"github.com/tidelock-raft/tidelock/core"
)

// Two kinds of grant serve a cluster with a machine for each tenant. The role Provision lets an
// application create and drop such machines. A grant whose Machine has a claim in braces, such as
// tenant-{tenant}, lets each end user reach the machine that the token names. Both need
// feature level 7.

// template is the kind of the actions of Provisioning. Grant.On cannot name it.
const template = "template"

// maxClaimName bounds the name of the claim in Grant.Machine, in bytes.
const maxClaimName = 128

// Provisioning returns the action of creating or dropping a machine that is made like a template.
// An empty template stands for any that the user has for this machine. The role Provision allows
// the action, and so does the operation machines.
func Provisioning(machine, like string) core.Action {
	return core.Action{Kind: template, Name: like, Machine: machine}
}

// mayProvision is May for an action of Provisioning. The role never applies to core.DefaultMachine
// or to a template of the user, although a pattern may match them.
func (u *User) mayProvision(a core.Action) bool {
	machine, isAllowed := machineOf(a), false
	for _, g := range u.Grants {
		if g.Like == machine {
			return false
		}
		isAllowed = isAllowed ||
			g.Role == Provision && g.covers(machine) && (a.Name == "" || a.Name == g.Like)
	}
	return isAllowed && machine != core.DefaultMachine
}

// Claims has the values of a token's claims that can be part of the name of a machine, by claim.
type Claims map[string][]string

// ClaimsOf returns the Claims of a token's payload, which was decoded with json.Decoder.UseNumber.
// A string counts as it is, an integer as its digits, and a list as each such element. All else
// names no machine, and neither does an empty string or one with a character that no name has.
func ClaimsOf(payload map[string]any) Claims {
	claims := Claims{}
	for name, value := range payload {
		list, isList := value.([]any)
		if !isList {
			list = []any{value}
		}
		for _, element := range list {
			text, _ := element.(string)
			if n, ok := element.(json.Number); ok && strings.Trim(string(n), "0123456789") == "" {
				text = string(n)
			}
			if text != "" && len(text) <= maxMachine && strings.Trim(text, machineLetters) == "" {
				claims[name] = append(claims[name], text)
			}
		}
	}
	return claims
}

// Claim splits a Machine of the form PREFIX{CLAIM}SUFFIX. The claim is empty for any other.
func (g Grant) Claim() (prefix, claim, suffix string) {
	prefix, rest, _ := strings.Cut(g.Machine, "{")
	claim, suffix, isClosed := strings.Cut(rest, "}")
	if !isClosed || claim == "" {
		return g.Machine, "", ""
	}
	return prefix, claim, suffix
}

// resolve returns the grant as it applies to a machine for the holder of some claims, and reports
// whether it may apply. A value is compared with a part of the name, and never becomes a pattern.
func (g Grant) resolve(machine string, claims Claims) (Grant, bool) {
	prefix, claim, suffix := g.Claim()
	if claim == "" {
		return g, true
	}
	value, hasPrefix := strings.CutPrefix(machine, prefix)
	value, hasSuffix := strings.CutSuffix(value, suffix)
	g.Machine = machine
	return g, hasPrefix && hasSuffix && machine != core.DefaultMachine &&
		slices.Contains(claims[claim], value)
}

// NeedsTenants reports whether a grant has the role Provision or a claim.
func (c *Change) NeedsTenants() bool {
	return slices.ContainsFunc(c.Grants, func(g Grant) bool {
		_, claim, _ := g.Claim()
		return claim != "" || g.Role == Provision
	})
}

// checkClaim is checkMachine for a Machine with a brace.
func (g Grant) checkClaim() error {
	prefix, claim, suffix := g.Claim()
	isUnclear := func(r rune) bool { return r <= ' ' || r > '~' || strings.ContainsRune("{*", r) }
	if claim == "" || len(claim) > maxClaimName || strings.ContainsFunc(claim, isUnclear) ||
		!isMachine(prefix+"a"+suffix) {
		return fmt.Errorf("the machine of a grant, %.200q, must be a name with one claim in braces and "+
			"no *, such as tenant-{tenant}", g.Machine)
	}
	if g.Role != Read && g.Role != Write {
		return fmt.Errorf("a claim in the name of a machine is for end users, who can have only the "+
			"roles read and write; got %s", g.Role)
	}
	return nil
}

// checkTemplate returns an error unless the grant has a Like if and only if its role is Provision.
func (g Grant) checkTemplate() error {
	switch {
	case g.Role != Provision && g.Like != "":
		return fmt.Errorf("only the role provision takes a template (--like), not %s", g.Role)
	case g.Role != Provision:
	case g.Machine == "" || g.Like == "" || g.On != "":
		return fmt.Errorf("the role %s needs the names of the machines (--on-machine) and their "+
			"template (--like), and takes no --on", g.Role)
	case !isMachine(g.Like):
		return fmt.Errorf("the template of a grant, %.80q, must be the name of one machine", g.Like)
	case g.Machine == g.Like || g.Machine == core.DefaultMachine:
		return fmt.Errorf("the role %s cannot create or drop the machine %s", g.Role, g.Machine)
	}
	return nil
}
