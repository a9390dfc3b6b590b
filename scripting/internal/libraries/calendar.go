package libraries

// The calendar is the Gregorian one, also before 1582, and has no leap seconds. Days, seconds and
// milliseconds count from 1970-01-01.
const (
	secondsPerHour = 3600
	secondsPerDay  = 24 * secondsPerHour
	msPerDay       = 1000 * secondsPerDay

	firstYear, lastYear = 1, 9999
	firstMS             = -719162 * msPerDay // the start of firstYear
	endMS               = 2932897 * msPerDay // the end of lastYear
)

// date is a day of the calendar. Months and days count from 1.
type date struct{ year, month, day int64 }

// daysBeforeMonth holds the days of a common year before each month, and before the next year.
var daysBeforeMonth = [...]int64{0, 31, 59, 90, 120, 151, 181, 212, 243, 273, 304, 334, 365}

// dateOf returns the date of a day.
func dateOf(days int64) date {
	d := date{1970 + floorDiv(days*400, 146097) + 1, 1, 1} // 400 years have 146097 days
	for d.days() > days {
		d.year--
	}
	d.month = min((days-d.days())/29+1, 12)
	for d.days() > days {
		d.month--
	}
	d.day += days - d.days()
	return d
}

// days returns the number of the day. d.day may lie outside the month.
func (d date) days() int64 {
	const leapYearsBefore1970 = 477
	y := d.year
	if d.month <= 2 {
		y--
	}
	leapDays := floorDiv(y, 4) - floorDiv(y, 100) + floorDiv(y, 400) - leapYearsBefore1970
	return (d.year-1970)*365 + leapDays + daysBeforeMonth[d.month-1] + d.day - 1
}

// monthLength returns the number of days of the month of d.
func (d date) monthLength() int64 {
	if d.month == 2 && d.year%4 == 0 && (d.year%100 != 0 || d.year%400 == 0) {
		return 29
	}
	return daysBeforeMonth[d.month] - daysBeforeMonth[d.month-1]
}

// addMonths returns the same day n months later, or the last day of that month if it is shorter.
func (d date) addMonths(n int64) date {
	n += d.year*12 + d.month - 1
	d.year, d.month = floorDiv(n, 12), floorMod(n, 12)+1
	d.day = min(d.day, d.monthLength())
	return d
}

// weekday returns the day of the week of a day, from 0 for Sunday to 6.
func weekday(days int64) int64 { return floorMod(days+4, 7) }

// checkTime returns an error unless ms is within the supported years.
func checkTime(ms int64) error {
	if ms < firstMS || ms >= endMS {
		return errYears
	}
	return nil
}

// floorDiv returns a/b rounded down, for b > 0.
func floorDiv(a, b int64) int64 {
	if a < 0 {
		a -= b - 1
	}
	return a / b
}

// floorMod returns the remainder of floorDiv, in [0, b).
func floorMod(a, b int64) int64 { return a - floorDiv(a, b)*b }
