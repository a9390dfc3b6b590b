package script

import (
	"crypto/sha256"
	"encoding/binary"

	"github.com/tidelock-raft/tidelock/scripting/internal/state"
	"github.com/tidelock-raft/tidelock/scripting/value"
	"github.com/tidelock-raft/tidelock/scripting/value/reserved"
)

// DeliveriesName is the collection of the webhook deliveries that were applied. A script with a
// webhook declares it; later scripts keep it, as any collection. Its keys are strings:
//
//	"i" id        when the id expires, in Unix milliseconds
//	"t" time id   true; the same time in 8 bytes, big endian
//
// An id is the first 16 bytes of the SHA-256 of the route's shape, a zero byte and the sender's id.
const DeliveriesName = "@deliveries"

const (
	deliveryMS = reserved.DeliverySeconds * 1000 // how long an id is kept

	// expiredPerDelivery is the number of expired ids that a new one deletes. As it is above 1, the
	// collection shrinks while any has expired.
	expiredPerDelivery = 4

	// The price of looking up an id, storing it, and deleting expired ones.
	deliverySteps, deliveryBytes = 300, 1024
)

// deliveries is the collection DeliveriesName at the time of a command.
type deliveries struct {
	space *state.Space
	view  *state.View
	at    int
	now   int64 // in Unix milliseconds
}

func (s *Script) deliveries() deliveries {
	return deliveries{s.Space, s.View, s.DeliveriesAt(), max(s.Entry.Time/1e6, 0)}
}

// DeliveriesAt returns the number of the collection DeliveriesName, for a script with a webhook.
func (s *Script) DeliveriesAt() int {
	return len(s.Collections) + len(s.Companions) + min(len(s.Services), 1)
}

func deliveryID(r Routed) string {
	sum := sha256.Sum256([]byte(r.Shape() + "\x00" + r.Delivery))
	return string(sum[:16])
}

func idKey(id string) []byte { return state.StringKey(nil, "i"+id) }

func timeKey(ms int64, id string) []byte {
	return append(binary.BigEndian.AppendUint64(state.StringKey(nil, "t"), uint64(ms)), id...)
}

// expiry returns when an id expires, or zero if it is not stored.
func (d deliveries) expiry(id string) int64 {
	val, _ := d.view.Get(d.at, idKey(id))
	r := value.NewReader(Raw(val))
	ms, _ := r.Number()
	return int64(ms)
}

// has reports whether an id is stored, and has not expired.
func (d deliveries) has(id string) bool { return d.expiry(id) > d.now }

// add stores an id that has does not report, and deletes some expired ones.
func (d deliveries) add(id string) {
	if was := d.expiry(id); was != 0 {
		d.space.Set(d.at, timeKey(was, id), nil)
	}
	lo, hi := Text(timeKey(0, "")), Text(timeKey(d.now+1, ""))
	for _, p := range d.view.Page(nil, d.at, lo, hi, expiredPerDelivery) {
		key := []byte(p.Key)
		d.space.Set(d.at, idKey(Text(key[len(lo):])), nil)
		d.space.Set(d.at, key, nil)
	}
	d.space.Set(d.at, idKey(id), value.AppendNumber(nil, float64(d.now+deliveryMS)))
	d.space.Set(d.at, timeKey(d.now+deliveryMS, id), value.AppendBool(nil, true))
}
