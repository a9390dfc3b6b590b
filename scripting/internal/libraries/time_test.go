package libraries

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"
)

func TestDateAndFormatEqualPackageTime(t *testing.T) {
	r, zones := rand.New(rand.NewPCG(1, 1)), goZones(t)
	names := slices.Sorted(maps.Keys(zones))
	for range 5000 {
		ms := pick(r, r.Int64N(8e12)-4e12, firstMS+msPerDay+r.Int64N(endMS-firstMS-2*msPerDay))
		name := pick(r, names...)
		c := time.UnixMilli(ms).In(zones[name])
		_, offset := c.Zone()
		expected := table{}
		for i, n := range []int{c.Year(), int(c.Month()), c.Day(), c.Hour(), c.Minute(), c.Second(),
			c.Nanosecond() / 1e6, (int(c.Weekday())+6)%7 + 1, c.YearDay(), 1000 * offset} {
			expected[dateFields[i]] = int64(n)
		}
		if got := call[table](t, "time.date", ms, name); !reflect.DeepEqual(got, expected) {
			t.Fatalf("%d in %s: got %v, want %v", ms, name, got, expected)
		}
		text := c.In(time.FixedZone("", offset/60*60)).Format("2006-01-02T15:04:05.000Z07:00")
		check(t, want(text, "time.format", ms, name), want(fmt.Sprint(ms), "time.parse", text),
			want(fmt.Sprint(ms+int64(1000*offset)), "time.at", expected))
	}
}

func TestAddMovesTheDateAndThenTheTime(t *testing.T) {
	const berlin, apia, howe = "Europe/Berlin", "Pacific/Apia", "Australia/Lord_Howe"
	for _, c := range []struct {
		zone, from string
		amount     table
		want       string
	}{
		{"UTC", "2024-01-31T09:00:00Z", table{"months": 1}, "2024-02-29T09:00:00Z"},
		{"UTC", "2024-02-29T09:00:00Z", table{"years": 1}, "2025-02-28T09:00:00Z"},
		{"UTC", "2024-02-29T09:00:00Z", table{"years": 1, "months": 1}, "2025-03-29T09:00:00Z"},
		{"UTC", "2026-01-30T09:00:00Z", table{"months": 1, "days": 2}, "2026-03-02T09:00:00Z"},
		{"UTC", "1970-03-31T09:00:00Z", table{"months": -13}, "1969-02-28T09:00:00Z"},
		{"UTC", "1969-12-31T23:00:00Z", table{"weeks": -1, "days": 1}, "1969-12-25T23:00:00Z"},
		{"UTC", "0001-01-01T00:00:00Z", table{"years": 9998, "seconds": 1}, "9999-01-01T00:00:01Z"},
		{berlin, "2026-02-01T00:30:00+01:00", table{"months": 1}, "2026-03-01T00:30:00+01:00"},
		{berlin, "2026-03-28T02:30:00+01:00", table{"days": 1}, "2026-03-29T03:30:00+02:00"},
		{berlin, "2026-10-26T02:30:00+01:00", table{"days": -1}, "2026-10-25T02:30:00+02:00"},
		{berlin, "2026-10-25T02:30:00+02:00", table{"hours": 1}, "2026-10-25T02:30:00+01:00"},
		{berlin, "2026-10-25T02:30:00+01:00", table{"minutes": 1}, "2026-10-25T02:31:00+01:00"},
		{berlin, "2026-10-25T02:30:00+01:00", table{}, "2026-10-25T02:30:00+01:00"},
		{apia, "2011-12-29T09:00:00-10:00", table{"days": 1}, "2011-12-31T09:00:00+14:00"},
		{howe, "2026-10-03T02:15:00+10:30", table{"days": 1}, "2026-10-04T02:45:00+11:00"},
	} {
		check(t, want(fmt.Sprint(call[int64](t, "time.parse", c.want)),
			"time.add", call[int64](t, "time.parse", c.from), c.amount, c.zone))
	}
}

func TestTimesStayWithinTheYears(t *testing.T) {
	const outside = "bad_arguments: the time is outside the years 1 to 9999"
	check(t,
		want("0001-01-01T00:00:00.000Z", "time.format", firstMS),
		want("9999-12-31T23:59:59.999Z", "time.format", endMS-1),
		want(outside, "time.format", firstMS-1), want(outside, "time.date", endMS),
		want(outside, "time.format", endMS-1, "Asia/Tokyo"),
		want(outside, "time.date", firstMS, "America/Lima"),
		want(outside, "time.at", table{"year": 1}, "Asia/Tokyo"),
		want(outside, "time.parse", "9999-12-31T23:59:59-00:01"),
		want(outside, "time.add", endMS-1, table{"milliseconds": 1}),
		want(outside, "time.next", "* * * * *", endMS-1),
		want("bad_arguments: the year is 0, want 1 to 9999", "time.at", table{}),
		want("bad_arguments: the month is 13, want 1 to 12", "time.at", table{"year": 1, "month": 13}),
		want("bad_arguments: the hour is 24, want 0 to 23", "time.at", table{"year": 1, "hour": 24}),
	)
	for _, unit := range units {
		for _, n := range []int64{1 << 53, -1 << 53, endMS} {
			check(t, want(outside, "time.add", 0, table{unit: n}, "Europe/Berlin"))
		}
	}
}

func TestOnlyExactNamesAreZones(t *testing.T) {
	for _, name := range []string{"", "Local", "utc", "europe/berlin", "Europe", "Europe/", "+01:00",
		"./UTC", "Europe//Berlin", "UTC\x00"} {
		check(t, want("bad_arguments: unknown zone", "time.date", 0, name))
	}
}

// rfc3339 excludes what time.Parse accepts beyond the RFC.
var rfc3339 = regexp.MustCompile(
	`^\d{4}-\d\d-\d\d[Tt]\d\d:\d\d:\d\d(\.\d{1,9})?([Zz]|[-+]([01]\d|2[0-3]):[0-5]\d)$`)

func FuzzParseTime(f *testing.F) {
	for _, s := range []string{"", "2026-01-31", "1985-04-12T23:20:50.52Z", "1990-12-31T23:59:60Z",
		"1996-12-19T16:39:57-08:00", "1937-01-01t12:00:27.87+00:20", "1969-12-31T23:59:59.999999999z",
		"2026-01-31T09:00:00.1234567890Z", "2026-01-31T09:00:00,5Z", "2026-01-31T09:00:00.Z",
		"2026-01-31T9:00:00Z", "2026-01-31T24:00:00Z", "2026-01-31T09:00:00", "2026-01-31 09:00:00Z",
		"2026-01-31T09:00:00+24:00", "2026-01-31T09:00:00+01:60", "2026-01-31T09:00:00+0100",
		"2100-02-29T00:00:00Z", "2000-02-29T00:00:00-00:00", "0000-12-31T23:00:00-02:00",
		"2026-00-01T00:00:00Z", "2026-01-31T09:00:00Z\n"} {
		f.Add(s)
	}
	f.Fuzz(func(t *testing.T, s string) {
		expected := "bad_arguments: "
		c, err := time.Parse(time.RFC3339Nano, strings.ToUpper(s))
		if year := c.UTC().Year(); err == nil && rfc3339.MatchString(s) && c.Year() >= firstYear &&
			year >= firstYear && year <= lastYear {
			expected = fmt.Sprint(c.UnixMilli())
		}
		check(t, want(expected, "time.parse", s))
	})
}
