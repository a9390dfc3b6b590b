package script

import (
	"math"

	"github.com/tidelock-raft/tidelock/core"
)

const (
	// fleetWeight is the number of a machine's own earlier calls that count as much as the mean share
	// of all machines.
	fleetWeight = 10
	// leastRise is the smallest rise of a share that counts.
	leastRise = 0.001

	// Values of share.evidence. Chance alone reaches a value e with a probability of about exp(-e).
	suspiciousEvidence = 3
	clearEvidence      = 9

	// leastOutage is the number of failed calls that an outage needs while more are awaited, and that
	// rejections always need. Fewer may be one bad request that a client repeats.
	leastOutage = 5
)

// share compares the crashes of a function on the changed machines with those before the change.
type share struct {
	now      core.CallCount
	expected float64 // the crashes among these calls, if each machine had kept its earlier share
	support  float64 // the number of earlier calls that expected rests on

	outages map[int]outage // by the index of the changed machine

	ofRejections bool // callers can cause these, so a few prove nothing
}

// outage is the share of one machine on which all calls have crashed, where chance does not explain
// that. The sum would hide it among the calls of the other machines.
type outage struct {
	share
	// surprise is -log of the number of machines on which chance would crash so many calls in a row.
	surprise float64
}

func (o outage) isClear(isFinal bool) bool {
	return o.surprise >= clearEvidence && (isFinal && !o.ofRejections || o.now.Calls >= leastOutage)
}

// shares has the share of each function that was called after the change.
type shares map[function]share

// sharesOf sums up the changed machines. Each is compared with its own past, so that a tenant whose
// calls have always crashed is not blamed on the change. A short past is filled up with the mean of
// all machines, which include those that still wait for the change.
func sharesOf(changed, waiting []*health) shares {
	type past struct{ machines, shares, calls float64 }
	pasts := map[function]past{}
	addPast := func(f function, c core.CallCount) {
		if p := pasts[f]; c.Calls > 0 {
			pasts[f] = past{p.machines + 1, p.shares + ratio(c), p.calls + float64(c.Calls)}
		}
	}
	for _, h := range changed {
		for f, c := range h.calls {
			addPast(f, c.Earlier)
		}
	}
	for _, h := range waiting {
		for f, c := range h.calls {
			addPast(f, c.Now)
		}
	}
	all, parts := shares{}, map[function]map[int]share{}
	for i, h := range changed {
		for f, c := range h.calls {
			if c.Now.Calls == 0 {
				continue
			}
			s, p, weight := all[f], pasts[f], float64(c.Earlier.Calls)+fleetWeight
			filled := (float64(c.Earlier.Crashes) + fleetWeight*p.shares/max(p.machines, 1)) / weight
			own := share{now: c.Now, expected: float64(c.Now.Calls) * max(filled, ratio(c.Earlier))}
			s.now, s.support = sum(s.now, c.Now), min(s.support+weight, p.calls)
			s.expected += own.expected
			s.ofRejections, own.ofRejections = f.ofRejections, f.ofRejections
			if parts[f] == nil {
				parts[f] = map[int]share{}
			}
			all[f], parts[f][i] = s, own
		}
	}
	for f, s := range all {
		s.outages = s.outagesIn(parts[f])
		all[f] = s
		if p := pasts[f]; f.ofRejections && p.shares == p.machines { // no call has succeeded before
			delete(all, f)
		}
	}
	return all
}

// outagesIn returns the outages among the machines that s sums up. The chance of a crash is a
// machine's earlier share or, if that is higher, the share of all other calls before and now. One
// crash is added to those, because few calls cannot show that crashes are rare.
func (s share) outagesIn(parts map[int]share) map[int]outage {
	outages := map[int]outage{}
	for i, own := range parts {
		if ratio(own.now) < 1 {
			continue
		}
		n := float64(own.now.Calls)
		crashes := float64(s.now.Crashes) - n + s.support*s.earlier()
		others := (crashes + 1) / (float64(s.now.Calls) - n + s.support + 1)
		chance := tolerated(max(own.earlier(), others))
		surprise := -n*math.Log(chance) - math.Log(float64(len(parts)))
		if surprise > 0 || crashes == 0 {
			outages[i] = outage{own, surprise}
		}
	}
	return outages
}

// ratio returns the share of the calls that have crashed.
func ratio(c core.CallCount) float64 { return min(1, float64(c.Crashes)/max(float64(c.Calls), 1)) }

func (s share) earlier() float64 { return s.expected / max(float64(s.now.Calls), 1) }

func (s share) hasCrashedBefore() bool { return s.expected > 0 }

// tolerated returns the highest share that is no fault of the change, however many calls show it:
// twice the crashes or half the successes. Real traffic varies more than chance explains.
func tolerated(earlier float64) float64 { return min(2*earlier, (1+earlier)/2) + leastRise }

// evidence returns the log-likelihood ratio of a G-test: whether the calls now have a higher share
// than support calls with the tolerated one. A function that is not known to have crashed, such as
// a new one, counts as having had at least fleetWeight calls.
func (s share) evidence() float64 {
	n, now, tolerated := float64(s.now.Calls), ratio(s.now), tolerated(s.earlier())
	if !s.hasCrashedBefore() {
		s.support = max(s.support, fleetWeight)
	}
	if now <= tolerated {
		return 0
	}
	common := (n*now + s.support*tolerated) / (n + s.support)
	return n*divergence(now, common) + s.support*divergence(tolerated, common)
}

// divergence returns the Kullback-Leibler divergence of two probabilities, for p > 0 and 0 < q < 1.
func divergence(p, q float64) float64 {
	d := p * math.Log(p/q)
	if p < 1 {
		d += (1 - p) * math.Log((1-p)/(1-q))
	}
	return d
}

// isSuspicious reports whether the share has risen enough to wait for more calls.
func (s share) isSuspicious() bool {
	return s.evidence() >= suspiciousEvidence || ratio(s.now) == 1 && tolerated(s.earlier()) < 1
}

// hasRisen reports whether the share clearly exceeds the earlier one. If no more calls are awaited,
// it is enough that all calls crash and no earlier one did.
func (s share) hasRisen(isFinal bool) bool {
	if s.ofRejections && s.now.Crashes < leastOutage {
		return false
	}
	return s.evidence() >= clearEvidence || isFinal && ratio(s.now) == 1 && !s.hasCrashedBefore()
}
