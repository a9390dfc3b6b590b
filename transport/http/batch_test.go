package http

import (
	"slices"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/transport/codec"
)

// TestAlternatingKindsShareARequest has the messages of a node that leads some groups and follows
// in others.
func TestAlternatingKindsShareARequest(t *testing.T) {
	s := session{config: Config{Limits: codec.Limits{}.OrDefaults()}}
	var want, got []core.MessageKind
	for range 50 {
		want = append(want, core.MsgAppendReply, core.MsgAppend, core.MsgVote)
	}
	for _, kind := range want {
		if err := s.Add(&core.Message{Kind: kind, From: 1, To: 2, Group: 1, Term: 1}); err != nil {
			t.Fatal(err)
		}
	}
	for i := range s.posts {
		p := &s.posts[i]
		p.body.WriteByte(']')
		msgs, err := read(p.path, p.body.Bytes())
		if err != nil {
			t.Fatal(err)
		}
		for _, m := range msgs {
			got = append(got, m.Kind)
		}
	}
	if len(s.posts) > maxShapedPosts+1 || !slices.Equal(got, want) {
		t.Errorf("got %d requests with %v", len(s.posts), got)
	}
}
