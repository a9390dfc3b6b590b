package access

import (
	"errors"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/internal/strictjson"
)

// Request is the data of a core.RequestAccess, in JSON. Exactly one of the first four is set.
type Request struct {
	Change *Change      `json:"change,omitempty"` // the reply is empty
	Check  *core.Action `json:"check,omitempty"`  // the reply is an Identity if the action is allowed
	Users  bool         `json:"users,omitempty"`  // the reply is a list of Summary
	Audit  bool         `json:"audit,omitempty"`  // the reply is a list of Record

	// Current modifies Check: only an up-to-date node may answer, as for Users and Audit. Nodes of
	// earlier versions reject the field.
	Current bool `json:"current,omitempty"`
}

// Identity describes the user that a node has authenticated a client as. Its JSON form is stable.
type Identity struct {
	Enabled bool    `json:"enabled"` // access control is on
	User    string  `json:"user,omitempty"`
	Grants  []Grant `json:"grants,omitempty"`
	// Born is Policy.Born of the user, if the Request has Current. When it changes, the user's
	// earlier sessions and idempotency keys no longer count.
	Born core.Index `json:"born,omitempty"`
	// ClaimNames has the claims in which two tokens must be equal to stand for the same end user
	// with the same ctx.claims().
	ClaimNames []string `json:"claim_names,omitempty"`
}

// Summary is a User without hashes. Its JSON form is stable.
type Summary struct {
	Name        string         `json:"name"`
	Grants      []Grant        `json:"grants,omitempty"`
	HasPassword bool           `json:"password"`
	Tokens      []TokenSummary `json:"tokens,omitempty"`
	Quota       Quota          `json:"quota,omitzero"`
}

// TokenSummary is a Token without its hash. Its JSON form is stable.
type TokenSummary struct {
	ID      string `json:"id"`
	User    string `json:"user"`
	Expires int64  `json:"expires_ms,omitempty"`
}

// Summaries describes all users, sorted by name.
func (p *Policy) Summaries() []Summary {
	all := make([]Summary, 0, p.count)
	for _, u := range p.Users() {
		s := Summary{Name: u.Name, Grants: u.Listed(), HasPassword: u.Password != nil, Quota: u.Quota}
		for _, t := range u.Tokens {
			s.Tokens = append(s.Tokens, TokenSummary{t.ID(), u.Name, t.Expires})
		}
		all = append(all, s)
	}
	return all
}

// DecodeRequest decodes and checks the JSON of a Request.
func DecodeRequest(src []byte) (r Request, err error) {
	if err := decode(src, &r); err != nil {
		return Request{}, err
	}
	switch r {
	case Request{}:
	case Request{Change: r.Change}:
		return r, r.Change.Check()
	case Request{Check: r.Check, Current: r.Check != nil && r.Current},
		Request{Users: true}, Request{Audit: true}:
		return r, nil
	}
	return Request{}, errors.New("a request has exactly one of change, check, users and audit")
}

// Apply is With for the content of a stamp OfChange.
func (p *Policy) Apply(content []byte, e *core.Entry) (*Policy, *core.Failure) {
	var c Change
	if decode(content, &c) != nil {
		return nil, refusal(CodeInvalid, "the entry has no valid change")
	}
	return p.With(&c, e)
}

// decode decodes one JSON document, and rejects unknown fields.
func decode(src []byte, v any) error { return strictjson.Decode(src, v, MaxPartBytes) }
