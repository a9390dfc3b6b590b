package diagnose

import (
	"errors"
	"slices"
	"testing"
)

func TestAddressesOfANameGiveOneAnswerForEachNode(t *testing.T) {
	w, gone := healthyNodes(), Node{Endpoint: "gone", Err: errors.New("gone")}
	again := w[0]
	again.Endpoint = "again"
	var got []string
	for _, n := range OfName([]Node{w[1], gone, w[0], again}) {
		got = append(got, n.Endpoint)
	}
	if want := []string{"e:1", "e:2"}; !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
	if got := OfName([]Node{gone, gone}); len(got) != 2 {
		t.Errorf("nothing answers: got %v, want both errors", got)
	}
}

func TestStrangerIsNotTheMemberWithItsID(t *testing.T) {
	w := healthyNodes()
	w[2].Status.Cluster++
	if n, ok := Locate(w, 3); ok {
		t.Errorf("got %s", n.Endpoint)
	}
	if n, _ := Locate(w, 2); n.Endpoint != "e:2" {
		t.Errorf("got %q, want e:2", n.Endpoint)
	}
}

func TestSilentEndpointIsExpectedOnlyAtADefaultPortOrInAName(t *testing.T) {
	for endpoint, isExpected := range map[string]bool{
		"h:8101": true, "h:8102": true, "db@10.0.0.1:80": true, "h:8103": false, "h:80": false,
	} {
		got := ExpectedAddress([]Node{{Endpoint: endpoint, Err: errors.New("gone")}}, 2)
		if (got == endpoint) != isExpected {
			t.Errorf("%s: got %q, want that endpoint: %t", endpoint, got, isExpected)
		}
	}
}
