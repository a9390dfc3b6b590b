package gateway

import (
	"io"
	"strings"
	"testing"

	"github.com/urfave/cli/v2"

	"github.com/tidelock-raft/tidelock/cli/internal/program"
)

func TestTokenIsRefusedAsTheNameOfANode(t *testing.T) {
	const token = "tl.ada.ABCDEFGHIJKLMNOPQRSTUVW234"
	s := program.Streams{Out: io.Discard, Err: io.Discard}
	for flag, line := range map[string]string{
		"--nodes": "--nodes " + token + ":1", "--tls.name": "--nodes a:1 --tls.name " + token,
	} {
		command := New(s)
		command.Action = func(c *cli.Context) error {
			_, err := parse(s, c)
			return err
		}
		err := program.Try(t.Context(), command, strings.Fields("gateway "+line))
		if err == nil || !strings.Contains(err.Error(), flag+" is not kept secret") {
			t.Errorf("%s: got %v, want the refusal of a token", flag, err)
		}
	}
}
