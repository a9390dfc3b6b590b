package node

import (
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
)

func TestUnitAllowsTheSocketsOfANode(t *testing.T) {
	unit, err := os.ReadFile("../../../packaging/tidelock.service")
	if err != nil {
		t.Fatal(err)
	}
	line := regexp.MustCompile(`(?m)^RestrictAddressFamilies=(.*)$`).FindSubmatch(unit)
	for _, family := range []string{"AF_INET", "AF_INET6", "AF_NETLINK", "AF_UNIX"} {
		if line == nil || !slices.Contains(strings.Fields(string(line[1])), family) {
			t.Errorf("the unit lacks %s", family)
		}
	}
}
