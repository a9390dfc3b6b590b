package access

import (
	"strings"
	"testing"
)

func TestHideTokensLeavesMostOfACutSecretUnknown(t *testing.T) {
	token, _ := NewToken("annabelle.lee_2@platform-a.example.co.uk", 0)
	signature := strings.Repeat("s", 43)
	for secret, whole := range map[string]string{
		token[len(token)-26:]: token, signature: "eyJhbGc.eyJzdWI." + signature,
	} {
		for missing := range len(secret)/2 + 1 {
			text := `got "` + whole[:len(whole)-missing] + `", want a name`
			if got := HideTokens(text); got != `got "(a token)", want a name` {
				t.Errorf("%s: got %s", text, got)
			}
		}
	}
}

func TestHideTokensLeavesNames(t *testing.T) {
	for _, text := range []string{
		"tl.ann.Lee", "/etc/ctl.prod.INTERMEDIATECA.pem", "jeffreyJo.ops.internal-load-balancer:8101",
		"etl.example.com:8101,db.NIGHTLYWAREHOUSEIMPORTSERVICE:8101",
	} {
		if got := HideTokens(text); got != text || FindTokens(text) != nil {
			t.Errorf("%s: got %s and the tokens %q", text, got, FindTokens(text))
		}
	}
}
