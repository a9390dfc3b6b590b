package libraries

import (
	"cmp"
	_ "embed" // for the zone rules
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting/value"
)

// The releases of the IANA Time Zone Database that the program has.
const (
	FrozenRelease = "2025c" // of version 1 of time
	BaseRelease   = "2026f" // of version 2, for each zone that Zones.Stored lacks
)

// The limits of zone rules. They decide which commands fail, so they must not change.
const (
	MaxZones     = 2000
	MaxZoneName  = 64      // bytes
	MaxZoneRules = 1 << 20 // bytes of a result of PackZones
)

// baseRules is BaseRelease as PackZones encodes it; zoneinfo/internal/pack has its origin. A
// machine stores only the zones that differ from it, so it is frozen with version 9 of the
// language. Newer rules reach a machine only through its log.
//
//go:embed zonerules-2026f.bin
var baseRules string

// baseZone is a zone of baseRules.
type baseZone struct {
	encoded string
	load    func() *zone
}

// baseRegistry returns the zones of baseRules.
var baseRegistry = sync.OnceValue(func() map[string]baseZone {
	zones, err := unpackZones(baseRules)
	assert(err == nil, "baseRules is a result of PackZones")
	all := make(map[string]baseZone, len(zones))
	for name, encoded := range zones {
		all[name] = baseZone{encoded, sync.OnceValue(func() *zone {
			z, err := decodeZone(encoded)
			assert(err == nil, "the zones of baseRules are valid")
			return z
		})}
	}
	return all
})

// BaseZone returns the encoded rules of a zone in BaseRelease, or "" if that lacks the zone.
func BaseZone(name string) string { return baseRegistry()[name].encoded }

// BaseZones returns the names of the zones of BaseRelease, in ascending order.
func BaseZones() []string { return slices.Sorted(maps.Keys(baseRegistry())) }

// Zones are the zone rules with which a version of the library time computes.
type Zones struct {
	Version int

	// Stored returns the encoded rules that replace those of BaseRelease for a zone, or "". It may be
	// nil. Version 1 does not call it.
	Stored func(name string) string
	// OnUse is called with each zone that is found, except UTC. It may be nil.
	OnUse func(name string)
}

// Library returns the library time with these rules.
func (zs Zones) Library() core.Library {
	if zs.Version == 1 {
		return zs.time1()
	}
	return zs.time2()
}

// Next returns the first time of a cron expression after afterMS, as time.next does. Times are
// milliseconds since 1970, and an empty zone is UTC. An invalid expression, time or zone is a
// core.MalformedError.
func (zs Zones) Next(expression string, afterMS int64, zone string) (int64, error) {
	c, z, err := zs.schedule(expression, zone)
	if err != nil {
		return 0, err
	}
	return c.after(afterMS, z)
}

// Move returns the time that replaces dueMS, the next one of an expression, if other rules take
// over at nowMS. It may be before nowMS. Errors are those of Next.
func (zs Zones) Move(to Zones, expression, zone string, dueMS, nowMS int64) (int64, error) {
	c, before, err := zs.schedule(expression, zone)
	_, after, errAfter := to.schedule(expression, zone)
	if err := cmp.Or(err, errAfter); err != nil {
		return 0, err
	}
	return 1000 * c.moved(dueMS/1000, floorDiv(nowMS, 1000), before, after), nil
}

// Check returns a core.MalformedError unless there is such a zone. An empty name is UTC.
func (zs Zones) Check(zone string) error {
	_, err := zs.find([]byte(cmp.Or(zone, defaultZone)))
	return err
}

// Digest identifies the offsets of a zone from 1970 on. It is empty if there is no such zone.
func (zs Zones) Digest(zone string) string {
	z, err := zs.find([]byte(zone))
	if err != nil {
		return ""
	}
	return z.digest()
}

func (zs Zones) schedule(expression, zone string) (cron, *zone, error) {
	z, err := zs.find([]byte(cmp.Or(zone, defaultZone)))
	if err != nil {
		return cron{}, nil, err
	}
	c, err := zs.parseCron([]byte(expression))
	return c, z, err
}

// utc returns the default zone, which no rules replace.
func utc() *zone { return &zone{periods: []period{{0, never}}} }

// find returns the zone with exactly this name.
func (zs Zones) find(name []byte) (z *zone, err error) {
	switch {
	case string(name) == defaultZone:
		return utc(), nil
	case zs.Version == 1:
		z, err = findZone(name)
	case len(name) > MaxZoneName:
		err = unknownZone(name)
	default:
		z, err = zs.findCurrent(string(name))
	}
	if err == nil && zs.OnUse != nil {
		zs.OnUse(string(name))
	}
	return z, err
}

func (zs Zones) findCurrent(name string) (*zone, error) {
	if zs.Stored != nil {
		if encoded := zs.Stored(name); encoded != "" {
			return decodeZone(encoded)
		}
	}
	if z, ok := baseRegistry()[name]; ok {
		return z.load(), nil
	}
	return nil, unknownZone([]byte(name))
}

// PackZones encodes results of CompileZone by their names, as values of package value. Each name,
// in ascending order, is followed by its rules, or by the number from 0 of an earlier zone with the
// same rules.
func PackZones(zones map[string]string) (packed []byte) {
	numbers := map[string]int{}
	for i, name := range slices.Sorted(maps.Keys(zones)) {
		packed = value.AppendString(packed, name)
		if n, ok := numbers[zones[name]]; ok {
			packed = value.AppendNumber(packed, float64(n))
			continue
		}
		packed, numbers[zones[name]] = value.AppendString(packed, zones[name]), i
	}
	return packed
}

// UnpackZones undoes PackZones, and checks the result.
func UnpackZones(packed string) (map[string]string, error) {
	zones, err := unpackZones(packed)
	if err != nil {
		return nil, err
	}
	if len(zones) == 0 {
		return nil, errors.New("there are no zones")
	}
	for _, name := range slices.Sorted(maps.Keys(zones)) {
		if err := CheckZone(name, zones[name]); err != nil {
			return nil, err
		}
	}
	return zones, nil
}

func unpackZones(packed string) (map[string]string, error) {
	zones := map[string]string{}
	var names []string
	for r := value.NewReader([]byte(packed)); r.More(); {
		name, _ := r.Next()
		rules, err := r.Next()
		n, isInteger := value.Integer(rules.Number)
		switch {
		case err != nil || name.Kind != value.String,
			len(names) > 0 && string(name.Bytes) <= names[len(names)-1]:
			return nil, errZoneEncoding
		case len(names) == MaxZones:
			return nil, fmt.Errorf("there are more than %d zones", MaxZones)
		case rules.Kind == value.String:
			zones[string(name.Bytes)] = string(rules.Bytes)
		case rules.Kind == value.Number && isInteger && 0 <= n && n < int64(len(names)):
			zones[string(name.Bytes)] = zones[names[n]]
		default:
			return nil, errZoneEncoding
		}
		names = append(names, string(name.Bytes))
	}
	return zones, nil
}

// CheckZone returns an error unless a machine may store these encoded rules under a name.
func CheckZone(name, encoded string) error {
	if !IsZoneName(name) {
		return fmt.Errorf("%s is not the name of a zone", quote([]byte(name)))
	}
	if _, err := decodeZone(encoded); err != nil {
		return fmt.Errorf("zone %s: %w", name, err)
	}
	if name == defaultZone && encoded != string(appendZone(nil, utc())) {
		return errors.New("zone UTC: it has an offset")
	}
	return nil
}

// IsZoneName reports whether a name has the form of that of a zone.
func IsZoneName(name string) bool {
	return name != "" && len(name) <= MaxZoneName && isLetter(name[0]) &&
		strings.Trim(lowerASCII([]byte(name)), lowerLetters+"0123456789/_+-.") == ""
}

// IsRelease reports whether a name is a year and one to three small letters, such as 2026f.
func IsRelease(name string) bool {
	return len(name) >= 5 && len(name) <= 7 && strings.Trim(name[:4], "0123456789") == "" &&
		strings.Trim(name[4:], lowerLetters) == ""
}

// IsOlderRelease reports whether a is before b. The release after 2026z is 2026za.
func IsOlderRelease(a, b string) bool { return a < b }
