package gocodec

import (
	"log"
	"reflect"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/scripting/value"
)

func TestFieldsWithOneNameAreLoggedOnce(t *testing.T) {
	type Buyer struct{ ID, Name int }
	type Seller struct{ ID, Name int }
	type sale struct {
		Buyer
		Seller
		Name int
		A    int `msgpack:"n"`
		B    int `msgpack:"n"`
	}
	layoutsRegistry.Delete(reflect.TypeFor[sale]()) // for -count
	var logged strings.Builder
	defer log.SetOutput(log.Writer())
	log.SetOutput(&logged)
	for range 2 {
		_, _ = DecodeResult(value.AppendMap(nil, 0), reflect.TypeFor[sale]())
	}
	if got := logged.String(); strings.Count(got, "fields share a name") != 1 ||
		!strings.Contains(got, `names="[ID n]"`) {
		t.Errorf("got %s", got)
	}
}

// Replicas of different releases must decode a command alike, down to the text of an error.
func TestOldArgumentsIgnoreJSONTags(t *testing.T) {
	type account struct {
		ID int `json:"number"`
	}
	for key, want := range map[string]string{
		"number": `gocodec.account has no field "number"`,
		"Number": `gocodec.account has no field "Number"`,
	} {
		data := value.AppendNumber(value.AppendString(value.AppendMap(nil, 1), key), 7)
		_, err := DecodeArgumentIgnoringJSON(data, reflect.TypeFor[account]())
		if err == nil || err.Error() != want {
			t.Errorf("got %v, want %s", err, want)
		}
	}
}
