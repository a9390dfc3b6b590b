package whole

import (
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/core/directory"
)

func TestPushAsksOnlyTheMembersThatAnswerForItsWebhook(t *testing.T) {
	w := newAdvisedWorld(rand.New(rand.NewPCG(1, 1)), tally)
	w.runSeed(t, 1, nil, 5, 0, func() {
		push := func(flags ...string) error {
			words := append(w.push("one", withRoute("")), flags...)
			_, err := w.command(w.flags(asking{endpoints: w.running(), hasToken: true}, words...))
			return err
		}
		s := w.sites[w.Directory().Find("one", directory.Ready).Replicas[0]%5+1] // it has no replica
		setRoutes(routeSettings{lacksWebhook: true})(w, s)
		for _, err := range []error{push("--plan"), push()} {
			if err == nil || !strings.Contains(err.Error(), "has no [webhook.pay]") {
				t.Errorf("got %v, want a refusal", err)
			}
		}
		w.isolate(s)
		w.Pass(settleTime)
		if err := push(); err != nil {
			t.Errorf("while the member is cut off: %v", err)
		}
	})
}
