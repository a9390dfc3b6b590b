package access

import (
	"strings"
	"testing"
)

func TestTokenIsRefusedAsTheNameOfAUser(t *testing.T) {
	secret, token := NewToken("ann", 0)
	for _, c := range []Change{
		{Op: AddUser, User: secret}, {Op: SetPassword, User: secret}, {Op: RemoveUser, User: secret},
		{Op: CreateToken, User: secret, Token: &token},
	} {
		err := c.Check()
		if err == nil || !strings.Contains(err.Error(), "must not be a token") ||
			strings.Contains(err.Error(), secret) {
			t.Errorf("%s: got %v, want a refusal without the token", c.Op, err)
		}
		if err := c.checkForm(); err != nil {
			t.Errorf("%s: got %v for an entry of an older log", c.Op, err)
		}
	}
	jwt := "eyJhbGc.e30." + strings.Repeat("s", 43)
	for _, name := range []string{"Bearer " + secret, " " + secret, "ci-" + secret, "ci_" + jwt} {
		err := (&Change{Op: AddUser, User: name}).Check()
		if err == nil || !strings.Contains(err.Error(), "must not be a token") {
			t.Errorf("%q: got %v, want the refusal of a token", name, err)
		}
	}
	for _, name := range []string{"tl.ann.Lee", "jeffreyJohnson_contractor.ops.eu"} {
		if err := (&Change{Op: AddUser, User: name}).Check(); err != nil {
			t.Errorf("%s: %v", name, err)
		}
	}
}
