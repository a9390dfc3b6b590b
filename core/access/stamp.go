package access

import (
	"encoding/binary"

	"github.com/tidelock-raft/tidelock/core"
)

// Content is what follows a Stamp. The numbers are part of the format.
type Content uint8

// The contents.
const (
	OfCommand Content = 1 // a command of the machine
	OfSession Content = 2 // a session.Header, and its command
	OfChange  Content = 3 // a Change in JSON
	OfNothing Content = 4 // nothing: the entry only adds its note to the audit trail

	// OfDirectory and OfFloor need core.LevelDirectory.
	OfDirectory Content = 5 // a directory.Change in JSON, in core.DefaultGroup
	OfFloor     Content = 6 // a Floor in JSON, in another group

	OfSizeLimit Content = 7 // a session.SizeLimit in JSON; needs feature level 4
	OfCommands  Content = 8 // a core.CommandList in JSON; needs feature level 9
)

// Stamp names the user of an entry of kind core.EntrySession, whose data it begins.
type Stamp struct {
	Content Content
	Checked core.Index // Policy.Index of the policy that allowed the request
	User    string     // empty while access control is off
	Note    string     // for the audit trail; empty: the entry is not recorded
	// Claims are those of an end user as a JSON object, the account of a route's request (see
	// AccountOf), or empty. They need feature level 3.
	Claims string
	// Born is Policy.Born of the user, for OfSession in a group that has no users; else zero. It needs
	// core.LevelDirectory.
	Born core.Index
}

// These are added to the content of an encoded stamp that has Claims, and Born.
const hasClaims, hasBorn = 0x80, 0x40

// stampMark is long because version 0.1 appended whatever a client sent as a session to the log.
// Such an entry must not be mistaken for one with a stamp.
const stampMark = "\x05TLOCKUS"

// MaxStamp bounds the size of a Stamp without Note, Claims and Born.
const MaxStamp = len(stampMark) + 3 + binary.MaxVarintLen64 + MaxName

// Codes of failures that reject an entry with a stamp. It was not carried out.
const (
	// CodeOutdated: the policy has changed since the request was checked, and the node must check
	// it again. No script can use this code.
	CodeOutdated = "access-changed"
	// CodeNotUpgraded: the request needs a higher feature level than the cluster has.
	CodeNotUpgraded = "not_upgraded"
)

// Outdated returns the failure with CodeOutdated.
func Outdated() *core.Failure {
	return &core.Failure{Code: CodeOutdated, Message: "the rights of the user have changed"}
}

// Append appends the encoding of s to dst.
//
//	0  mark     8 bytes
//	8  content  1 byte, plus hasClaims and hasBorn
//	9  checked  uvarint
//	   born     uvarint; only with hasBorn
//	   user     uvarint length, and the bytes
//	   note     uvarint length, and the bytes
//	   claims   uvarint length, and the bytes; only with hasClaims
func (s Stamp) Append(dst []byte) []byte {
	content := byte(s.Content)
	if s.Claims != "" {
		content |= hasClaims
	}
	if s.Born != 0 {
		content |= hasBorn
	}
	dst = append(append(dst, stampMark...), content)
	dst = binary.AppendUvarint(dst, uint64(s.Checked))
	if s.Born != 0 {
		dst = binary.AppendUvarint(dst, uint64(s.Born))
	}
	dst = append(binary.AppendUvarint(dst, uint64(len(s.User))), s.User...)
	dst = append(binary.AppendUvarint(dst, uint64(len(s.Note))), s.Note...)
	if s.Claims == "" {
		return dst
	}
	return append(binary.AppendUvarint(dst, uint64(len(s.Claims))), s.Claims...)
}

// IsStamped reports whether data begins like a stamp.
func IsStamped(data []byte) bool {
	return len(data) > len(stampMark) && string(data[:len(stampMark)]) == stampMark
}

// DecodeStamp decodes a stamp and returns the content after it. It reports whether there is one. It
// allocates nothing for the name of a user of p.
func (p *Policy) DecodeStamp(src []byte) (s Stamp, content []byte, ok bool) {
	if !IsStamped(src) {
		return Stamp{}, nil, false
	}
	kind := src[len(stampMark)]
	s.Content, src = Content(kind&^(hasClaims|hasBorn)), src[len(stampMark)+1:]
	checked, n := binary.Uvarint(src)
	if n <= 0 || s.Content < OfCommand || s.Content > OfCommands {
		return Stamp{}, nil, false
	}
	if kind&hasBorn != 0 {
		born, size := binary.Uvarint(src[n:])
		if size <= 0 || born == 0 || s.Content != OfSession {
			return Stamp{}, nil, false
		}
		s.Born, n = core.Index(born), n+size
	}
	user, src, hasUser := cutBytes(src[n:])
	note, src, hasNote := cutBytes(src)
	maxUser := MaxName
	if kind&hasClaims != 0 {
		claims, rest, _ := cutBytes(src)
		if len(claims) == 0 || len(claims) > MaxClaims || s.Content > OfSession {
			return Stamp{}, nil, false
		}
		s.Claims, src, maxUser = string(claims), rest, MaxEndUser
	}
	if !hasUser || !hasNote || len(user) > maxUser {
		return Stamp{}, nil, false
	}
	if u := lookup(p.users, user); u != nil {
		s.User = u.Name
	} else if string(user) == NodeUser {
		s.User = NodeUser
	} else {
		s.User = string(user)
	}
	s.Checked, s.Note = core.Index(checked), string(note)
	return s, src, true
}

// cutBytes removes a uvarint length and that many bytes from src.
func cutBytes(src []byte) (field, rest []byte, ok bool) {
	size, n := binary.Uvarint(src)
	if n <= 0 || size > uint64(len(src)-n) {
		return nil, nil, false
	}
	return src[n:][:size], src[n:][size:], true
}
