package advice

import (
	"testing"

	"github.com/tidelock-raft/tidelock/transport/api/diagnose"
)

// TestAdvisedRestartWaitsForALostNode follows the remedy of a warning while another node is down.
func TestAdvisedRestartWaitsForALostNode(t *testing.T) {
	losing(1, 3).run(t, func(o *operator) {
		o.Unsettle("the incident begins")
		in := &incident{operator: o}
		lacking := o.host(o.LeaderOf(single))
		lost := o.host(lacking.ID%3 + 1)
		o.begin(lacking)
		lacking.lacksService = true
		o.reboot(lacking)
		o.Pass(settleTime)
		o.end(lost)
		o.app.use(true)
		remedy := in.await("service_missing", true).Remedies[0]
		restarts := func(r diagnose.Remedy) bool {
			before := lacking.Node
			o.carryOut(r)
			return lacking.Node != before
		}
		if restarts(remedy) {
			t.Errorf("%s restarts node %d while node %d is down", summary(remedy), lacking.ID, lost.ID)
		}
		o.launch(lost)
		if !restarts(remedy) {
			t.Errorf("%s does not restart node %d of a healthy cluster", summary(remedy), lacking.ID)
		}
	})
}
