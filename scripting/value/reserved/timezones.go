package reserved

// TimeZones is the command @timezones(release, rules, allows older), from version 9 of the language
// on; package zoneinfo encodes it. It answers {release, previous, changed, kept}: the zones whose
// rules have changed, and those that keep theirs because the command lacks them. It also has
// frozen, as the query does.
//
// The query @timezones answers {release, index, zones, frozen}: the entry that brought the release,
// or 0; the number of zones; and the release with which the script computes instead, if it does.
// With the argument true, and unless index is 0, the answer also has update: the command that gives
// these rules to a new machine.
const TimeZones = "@timezones"
