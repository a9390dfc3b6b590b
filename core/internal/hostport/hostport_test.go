package hostport

import "testing"

func TestSpellingsOfAnAddress(t *testing.T) {
	for a, b := range map[string]string{
		"Host.:09001": "host:9001", "localhost:1": "127.0.0.1:1", "0.0.0.0:1": "127.0.0.1:1",
		"[::ffff:10.0.0.1]:1": "10.0.0.1:1", "[0:0::1]:1": "[::1]:1",
	} {
		if !Equal(a, b) || Equal(a, b+"0") {
			t.Errorf("%s is %s, and %s is %s", a, canonical(a), b, canonical(b))
		}
	}
}
