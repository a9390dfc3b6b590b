package core

import (
	"encoding/json"
	"strings"
	"testing"
)

func TestMachinesOfAServiceAreAListInJSON(t *testing.T) {
	var got ServiceStatus
	want := ServiceStatus{Machines: "billing,shop-*"}
	data, err := json.Marshal(want)
	if err != nil || !strings.Contains(string(data), `"machines":["billing","shop-*"]`) ||
		json.Unmarshal(data, &got) != nil || got != want {
		t.Errorf("got %s, %+v, %v", data, got, err)
	}
}
