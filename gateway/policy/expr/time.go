package expr

import (
	"bytes"
	"errors"
	"fmt"
	"math"
	"strconv"
	"strings"
	"time"
)

// A .NET tick is 100 ns, and dates count ticks from the start of year 1. A DateTime stores its
// DateTimeKind in the two highest bits.
const (
	ticksPerMilli  = 10_000
	ticksPerSecond = 1000 * ticksPerMilli
	ticksPerMinute = 60 * ticksPerSecond
	ticksPerHour   = 60 * ticksPerMinute
	ticksPerDay    = 24 * ticksPerHour
	unixTicks      = 621_355_968_000_000_000
	maxTicks       = 3_155_378_975_999_999_999
	tickMask       = 1<<62 - 1
	kindUTC        = 1 << 62
)

// ticks returns a time in .NET ticks (100 ns), without the DateTimeKind bits.
func ticks(v Value) int64 {
	if v.k == kDateTime {
		return v.n & tickMask
	}
	return v.n
}

// ticksOf converts a Go time; its zone is dropped.
func ticksOf(t time.Time) int64 {
	n := t.Unix()*ticksPerSecond + int64(t.Nanosecond()/100) + unixTicks
	return min(max(n, 0), maxTicks)
}

// goTime returns a DateTime or DateTimeOffset as a Go time in UTC.
func goTime(v Value) time.Time {
	t := ticks(v) - unixTicks
	return time.Unix(t/ticksPerSecond, t%ticksPerSecond*100).UTC()
}

// dateOf returns a Go time as a DateTime in UTC.
func dateOf(t time.Time) Value { return Value{k: kDateTime, n: ticksOf(t) | kindUTC} }

// inUTC returns a DateTime in UTC, which is also the server's local zone.
func inUTC(v Value) Value {
	if v.k == kDateTime {
		v.n |= kindUTC
	}
	return v
}

// offsetOf returns a DateTime as a DateTimeOffset.
func offsetOf(v Value) Value {
	if v.k == kNull {
		return v
	}
	return Value{k: kDateTimeOffset, n: ticks(v)}
}

func timeError() *Error {
	return rangeError("The added or subtracted value results in an un-representable DateTime.", "value")
}

// addTicks adds n ticks of 100 ns to a time and keeps its DateTimeKind.
func addTicks(v Value, n int64) Value {
	t := ticks(v)
	if n > maxTicks-t || n < -t {
		panic(timeError())
	}
	v.n += n
	return v
}

// addMonths adds months to a time. If the new month is shorter, the day becomes
// its last one.
func addMonths(v Value, n int64) Value {
	t := goTime(v)
	first := time.Date(t.Year(), t.Month()+time.Month(min(max(n, -120_000), 120_000)), 1, 0, 0, 0, 0, time.UTC)
	day := min(t.Day(), first.AddDate(0, 1, -1).Day())
	if first.Year() < 1 || first.Year() > 9999 {
		panic(timeError())
	}
	return addTicks(v, ticksOf(first.AddDate(0, 0, day-1))+ticks(v)%ticksPerDay-ticks(v))
}

// timeMembers are the members that DateTime and DateTimeOffset share.
func timeMembers(k kind) []member {
	part := func(get func(t time.Time) int) function {
		return func(_ *frame, a []Value) Value { return integer(get(goTime(a[0]))) }
	}
	add := func(unit float64) function {
		return func(_ *frame, a []Value) Value {
			n := a[1].double() * unit
			if math.IsNaN(n) || math.Abs(n) > maxTicks {
				panic(timeError())
			}
			return addTicks(a[0], int64(math.Round(n/ticksPerMilli)*ticksPerMilli)) // .NET rounds to milliseconds
		}
	}
	utc := func(_ *frame, a []Value) Value { return inUTC(a[0]) }
	now := func(f *frame, _ []Value) Value { return inUTC(Value{k: k, n: f.now()}) }
	at := func(n int64) function { return fixed(Value{k: k, n: n}) }
	return append(append(formatMembers(), parseMembers(k)...), []member{
		{"Year int", part(time.Time.Year)},
		{"Month int", part(func(t time.Time) int { return int(t.Month()) })},
		{"Day int", part(time.Time.Day)},
		{"Hour int", part(time.Time.Hour)},
		{"Minute int", part(time.Time.Minute)},
		{"Second int", part(time.Time.Second)},
		{"Millisecond int", part(func(t time.Time) int { return t.Nanosecond() / 1_000_000 })},
		{"DayOfYear int", part(time.Time.YearDay)},
		{"DayOfWeek DayOfWeek", func(_ *frame, a []Value) Value { return Value{k: kDayOfWeek, n: int64(goTime(a[0]).Weekday())} }},
		{"Ticks long", func(_ *frame, a []Value) Value { return long(ticks(a[0])) }},
		{"TimeOfDay TimeSpan", func(_ *frame, a []Value) Value { return spanOf(ticks(a[0]) % ticksPerDay) }},
		{"Date DateTime", func(_ *frame, a []Value) Value { return Value{k: kDateTime, n: a[0].n - ticks(a[0])%ticksPerDay} }},
		{"AddDays(double value) this", add(ticksPerDay)},
		{"AddHours(double value) this", add(ticksPerHour)},
		{"AddMinutes(double value) this", add(ticksPerMinute)},
		{"AddSeconds(double value) this", add(ticksPerSecond)},
		{"AddMilliseconds(double value) this", add(ticksPerMilli)},
		{"AddTicks(long value) this", func(_ *frame, a []Value) Value { return addTicks(a[0], a[1].n) }},
		{"AddMonths(int months) this", func(_ *frame, a []Value) Value { return addMonths(a[0], a[1].n) }},
		{"AddYears(int years) this", func(_ *frame, a []Value) Value { return addMonths(a[0], a[1].n*12) }},
		{"Add(TimeSpan value) this", func(_ *frame, a []Value) Value { return addTicks(a[0], a[1].n) }},
		{"Subtract(TimeSpan value) this", func(_ *frame, a []Value) Value { return addTicks(a[0], -a[1].n) }},
		{"Subtract(this value) TimeSpan", func(_ *frame, a []Value) Value { return spanOf(ticks(a[0]) - ticks(a[1])) }},
		{"CompareTo(this value) int", func(_ *frame, a []Value) Value { return integer(order(a[0], a[1])) }},
		{"ToUniversalTime() this", utc},
		{"ToLocalTime() this", utc},
		{"static UtcNow this", now},
		{"static Now this", now},
		{"static MinValue this", at(0)},
		{"static MaxValue this", at(maxTicks)},
		{"static ParseExact(string! s, string! format, IFormatProvider provider, DateTimeStyles styles = 0) this", parseExact(k)},
		{"static ParseExact(string! s, string[]! formats, IFormatProvider provider, DateTimeStyles styles = 0) this", parseExact(k)},
		{"static TryParseExact(string s, string format, IFormatProvider provider, DateTimeStyles styles, out this result) bool", tryVariant(parseExact(k))},
		{"static TryParseExact(string s, string[] formats, IFormatProvider provider, DateTimeStyles styles, out this result) bool", tryVariant(parseExact(k))},
	}...)
}

// now returns the current time in .NET ticks.
func (f *frame) now() int64 { return ticksOf(f.x.Time()) }

func dateMembers() []member {
	const ymd, hms = "int year, int month, int day", "int hour, int minute, int second"
	whole := func(_ *frame, a []Value) Value { return dateFromParts(a, 0) }
	styled := func(_ *frame, a []Value) Value { return inStyle(parseTime(a[0].s, kDateTime), a[2].n) }
	return append(timeMembers(kDateTime), []member{
		{"new(long ticks)", func(_ *frame, a []Value) Value { return addTicks(Value{k: kDateTime}, a[0].n) }},
		{"new(" + ymd + ")", whole},
		{"new(" + ymd + ", " + hms + ", int millisecond = 0)", whole},
		{"new(" + ymd + ", " + hms + ", DateTimeKind kind)", func(_ *frame, a []Value) Value { return dateFromParts(a[:6], a[6].n) }},
		{"new(" + ymd + ", " + hms + ", int millisecond, DateTimeKind kind)", func(_ *frame, a []Value) Value { return dateFromParts(a[:7], a[7].n) }},
		{"Kind DateTimeKind", func(_ *frame, a []Value) Value { return Value{k: kDateTimeKind, n: a[0].n >> 62} }},
		{"ToShortDateString() string", func(_ *frame, a []Value) Value { return Text(formatTime(a[0], "MM/dd/yyyy")) }},
		{"ToShortTimeString() string", func(_ *frame, a []Value) Value { return Text(formatTime(a[0], "HH:mm")) }},
		{"ToFileTimeUtc() long", func(_ *frame, a []Value) Value { return long(ticks(a[0]) - 504_911_232_000_000_000) }},
		{"static Today this", func(f *frame, _ []Value) Value {
			return Value{k: kDateTime, n: f.now()/ticksPerDay*ticksPerDay | kindUTC}
		}},
		{"static UnixEpoch this", fixed(Value{k: kDateTime, n: unixTicks | kindUTC})},
		{"static Parse(string! s, IFormatProvider provider, DateTimeStyles styles) this", styled},
		{"static TryParse(string s, IFormatProvider provider, DateTimeStyles styles, out this result) bool", tryVariant(styled)},
		{"static IsLeapYear(int year) bool", func(_ *frame, a []Value) Value {
			return boolean(time.Date(a[0].int(), 2, 29, 0, 0, 0, 0, time.UTC).Day() == 29)
		}},
		{"static Compare(DateTime a, DateTime b) int", func(_ *frame, a []Value) Value { return integer(order(a[0], a[1])) }},
		{"static SpecifyKind(DateTime value, DateTimeKind kind) DateTime", func(_ *frame, a []Value) Value {
			return Value{k: kDateTime, n: ticks(a[0]) | min(a[1].n, 1)<<62}
		}},
		{"static DaysInMonth(int year, int month) int", func(_ *frame, a []Value) Value {
			return integer(goTime(dateFromParts([]Value{a[0], a[1], integer(1)}, 0)).AddDate(0, 1, -1).Day())
		}},
	}...)
}

func offsetMembers() []member {
	date := func(flag int64) function {
		return func(_ *frame, a []Value) Value { return Value{k: kDateTime, n: a[0].n | flag} }
	}
	from := func(unit int64) function {
		return func(_ *frame, a []Value) Value { return fromUnix(a[0].n, unit) }
	}
	return append(timeMembers(kDateTimeOffset), []member{
		{"new(DateTime dateTime)", func(_ *frame, a []Value) Value { return offsetOf(a[0]) }},
		{"new(DateTime dateTime, TimeSpan offset)", func(_ *frame, a []Value) Value { return addTicks(offsetOf(a[0]), -a[1].n) }},
		{"DateTime DateTime", date(0)},
		{"UtcDateTime DateTime", date(kindUTC)},
		{"LocalDateTime DateTime", date(kindUTC)},
		{"UtcTicks long", func(_ *frame, a []Value) Value { return long(a[0].n) }},
		{"Offset TimeSpan", fixed(spanOf(0))},
		{"ToUnixTimeSeconds() long", func(_ *frame, a []Value) Value { return long(goTime(a[0]).Unix()) }},
		{"ToUnixTimeMilliseconds() long", func(_ *frame, a []Value) Value { return long(goTime(a[0]).UnixMilli()) }},
		{"static UnixEpoch this", fixed(Value{k: kDateTimeOffset, n: unixTicks})},
		{"static FromUnixTimeSeconds(long seconds) this", from(ticksPerSecond)},
		{"static FromUnixTimeMilliseconds(long milliseconds) this", from(ticksPerMilli)},
	}...)
}

func fromUnix(n, unit int64) Value {
	if n > (maxTicks-unixTicks)/unit || n < -unixTicks/unit {
		panic(rangeError("Valid values are between -62135596800 and 253402300799, inclusive.", "seconds"))
	}
	return Value{k: kDateTimeOffset, n: n*unit + unixTicks}
}

// dateFromParts builds a DateTime from year, month, day, hour, minute, second and millisecond.
// Trailing arguments may be omitted.
func dateFromParts(a []Value, kind int64) Value {
	var n [7]int
	for i, v := range a {
		n[i] = v.int()
	}
	t := time.Date(n[0], time.Month(n[1]), n[2], n[3], n[4], n[5], n[6]*1_000_000, time.UTC)
	if n[0] < 1 || n[0] > 9999 || int(t.Month()) != n[1] || t.Day() != n[2] || t.Hour() != n[3] || t.Minute() != n[4] || t.Second() != n[5] {
		panic(fail(OutOfRange, "Year, Month, and Day parameters describe an un-representable DateTime."))
	}
	return Value{k: kDateTime, n: ticksOf(t) | min(kind, 1)<<62}
}

// parseTime implements DateTime.Parse. It converts a time with a zone to UTC, which expressions
// treat as the local zone.
func parseTime(s string, k kind) Value {
	s = strings.TrimSpace(s)
	for _, layout := range []string{
		time.RFC3339Nano, "2006-01-02T15:04:05.999999999", "2006-01-02T15:04", "2006-01-02 15:04:05.999999999Z07:00",
		"2006-01-02 15:04:05.999999999 -07:00", "2006-01-02 15:04:05.999999999", "2006-01-02 15:04", "2006-01-02",
		"Mon, 2 Jan 2006 15:04:05 MST", "Mon, 2 Jan 2006 15:04:05 -0700", "2 Jan 2006 15:04:05", "2 Jan 2006", "Jan 2, 2006", "January 2, 2006",
		"1/2/2006 15:04:05 -07:00", "1/2/2006 3:04:05 PM", "1/2/2006 15:04:05", "1/2/2006 15:04", "1/2/2006", "2006/1/2 15:04:05", "2006/1/2", "20060102T150405Z",
	} {
		if t, err := time.Parse(layout, s); err == nil && t.Year() >= 1 {
			return parsedTime(t, strings.Contains(layout, "07") || strings.Contains(layout, "MST") || strings.HasSuffix(layout, "Z"), k)
		}
	}
	panic(dateFormatError())
}

func dateFormatError() *Error { return fail(Format, "String was not recognized as a valid DateTime.") }

// parsedTime converts t to a value of kind k, which is marked as UTC if the input had a zone.
func parsedTime(t time.Time, zoned bool, k kind) Value {
	v := Value{k: k, n: ticksOf(t)}
	if zoned {
		return inUTC(v)
	}
	return v
}

// inStyle marks a parsed time as UTC if styles includes AdjustToUniversal, AssumeLocal or
// AssumeUniversal.
func inStyle(v Value, styles int64) Value {
	if styles&(16|32|64) != 0 {
		return inUTC(v)
	}
	return v
}

// timeLayout expands a one-letter standard format to the equivalent custom format.
func timeLayout(spec string) string {
	if len(spec) != 1 {
		return spec
	}
	layout, ok := map[string]string{
		"o": roundTrip, "O": roundTrip,
		"d": "MM/dd/yyyy", "D": "dddd, dd MMMM yyyy",
		"f": "dddd, dd MMMM yyyy HH:mm", "F": "dddd, dd MMMM yyyy HH:mm:ss", "U": "dddd, dd MMMM yyyy HH:mm:ss",
		"g": "MM/dd/yyyy HH:mm", "G": "MM/dd/yyyy HH:mm:ss",
		"m": "MMMM dd", "M": "MMMM dd", "y": "yyyy MMMM", "Y": "yyyy MMMM",
		"r": "ddd, dd MMM yyyy HH:mm:ss 'GMT'", "R": "ddd, dd MMM yyyy HH:mm:ss 'GMT'",
		"s": "yyyy-MM-ddTHH:mm:ss", "t": "HH:mm", "T": "HH:mm:ss", "u": "yyyy-MM-dd HH:mm:ss'Z'",
	}[spec]
	if !ok {
		panic(formatError())
	}
	return layout
}

// roundTrip is the format that preserves every part of a time.
const roundTrip = "yyyy-MM-ddTHH:mm:ss.fffffffK"

// goLayout converts a .NET format specifier such as "MMM" to a Go layout, or returns "" if there is
// none. Overlong specifiers are treated like the longest known one.
func goLayout(run string) string {
	for ; run != ""; run = run[:len(run)-1] {
		for _, row := range [...][2]string{
			{"yyy", "2006"},
			{"yy", "06"},
			{"MMMM", "January"},
			{"MMM", "Jan"},
			{"MM", "01"},
			{"M", "1"},
			{"dddd", "Monday"},
			{"ddd", "Mon"},
			{"dd", "02"},
			{"d", "2"},
			{"H", "15"},
			{"hh", "03"},
			{"h", "3"},
			{"mm", "04"},
			{"m", "4"},
			{"ss", "05"},
			{"s", "5"},
			{"tt", "PM"},
			{"zzz", "-07:00"},
			{"zz", "-07"},
		} {
			if row[0] == run {
				return row[1]
			}
		}
	}
	return ""
}

// scanFormat calls piece for each specifier and each literal in a custom format.
func scanFormat(format string, piece func(run string, literal bool)) {
	for format != "" {
		text, size := quotedText(format)
		switch {
		case size == 1 && strings.IndexByte("yMdHhmsftFzKg", format[0]) >= 0:
			size = len(format) - len(strings.TrimLeft(format, text))
			piece(format[:size], false)
		case text != "%":
			piece(text, true)
		}
		format = format[size:]
	}
}

// formatTime applies a custom format.
func formatTime(v Value, format string) string {
	t := goTime(v)
	var b []byte
	scanFormat(format, func(run string, literal bool) {
		layout := goLayout(run)
		switch {
		case literal:
			b = append(b, run...)
		case run == "H":
			b = strconv.AppendInt(b, int64(t.Hour()), 10)
		case layout != "":
			b = t.AppendFormat(b, layout)
		default:
			b = appendSpecifier(b, v, t, run)
		}
	})
	return string(b)
}

// appendSpecifier formats a specifier that has no Go layout.
func appendSpecifier(b []byte, v Value, t time.Time, run string) []byte {
	fraction := fmt.Sprintf("%07d", t.Nanosecond()/100)[:min(len(run), 7)]
	switch run[0] {
	case 'f':
		return append(b, fraction...)
	case 'F':
		if fraction = strings.TrimRight(fraction, "0"); fraction == "" {
			return bytes.TrimSuffix(b, []byte("."))
		}
		return append(b, fraction...)
	case 'K':
		switch {
		case v.k == kDateTimeOffset:
			return append(b, "+00:00"...)
		case v.n >= kindUTC:
			return append(b, 'Z')
		}
		return b
	case 'y':
		return strconv.AppendInt(b, int64(t.Year()%100), 10)
	case 't':
		return append(b, t.Format("PM")[0])
	case 'z':
		return append(b, "+0"...)
	}
	return append(b, "A.D."...)
}

// parseExact is ParseExact, with one format or several.
func parseExact(k kind) function {
	return func(f *frame, a []Value) Value {
		formats, _ := a[1].o.([]string)
		if a[1].k == kString {
			formats = []string{a[1].s}
		}
		for _, format := range formats {
			f.step(1 + len(format)/scanBytesPerStep)
			if v, ok := readExact(a[0].s, timeLayout(format), k, goTime(Value{n: f.now()})); ok {
				return inStyle(v, a[3].n)
			}
		}
		panic(dateFormatError())
	}
}

// readExact parses a time in a custom format. As in .NET, a format without a date yields today's
// date. In a partial date, the year defaults to the current one, and the month and day default to
// 1.
func readExact(s, format string, k kind, today time.Time) (Value, bool) {
	layout, specifiers := "", ""
	scanFormat(format, func(run string, literal bool) {
		switch {
		case literal:
			layout += run
			return
		case run[0] == 'f':
			// Go requires a decimal point before fractional seconds.
			if at := len(layout); !strings.HasSuffix(layout, ".") && at <= len(s) {
				layout, s = layout+".", s[:at]+"."+s[at:]
			}
			layout += strings.Repeat("0", len(run))
		case run[0] == 'F':
			layout += strings.Repeat("9", len(run))
		case run[0] == 'K':
			layout += "Z07:00"
		default:
			layout += goLayout(run)
		}
		specifiers += run
	})
	t, err := time.Parse(layout, s)
	if plain, zone := strings.CutSuffix(layout, "Z07:00"); err != nil && zone {
		layout = plain
		t, err = time.Parse(layout, s)
	}
	if err != nil {
		return null(), false
	}
	if !strings.Contains(specifiers, "y") {
		if !strings.ContainsAny(specifiers, "Md") {
			t = t.AddDate(0, int(today.Month())-1, today.Day()-1)
		}
		t = t.AddDate(today.Year(), 0, 0)
	} else if t.Year() > 2029 && !strings.Contains(layout, "2006") { // two-digit years end at 2029
		t = t.AddDate(-100, 0, 0)
	}
	return parsedTime(t, strings.Contains(layout, "07"), k), true
}

// spanText formats a TimeSpan in .NET's constant ("c") format.
func spanText(n int64) string {
	sign, u := "", uint64(n)
	if n < 0 {
		sign, u = "-", -u
	}
	if days := u / ticksPerDay; days > 0 {
		sign += strconv.FormatUint(days, 10) + "."
	}
	text := fmt.Sprintf("%s%02d:%02d:%02d", sign, u/ticksPerHour%24, u/ticksPerMinute%60, u/ticksPerSecond%60)
	if rest := u % ticksPerSecond; rest > 0 {
		text += fmt.Sprintf(".%07d", rest)
	}
	return text
}

// formatSpan implements TimeSpan.ToString(format). Literal text in the format must be quoted.
func formatSpan(n int64, spec string) string {
	if strings.Contains("ctTgG", spec) {
		return spanText(n)
	}
	u := uint64(max(n, -n))
	parts := map[byte]uint64{'d': u / ticksPerDay, 'h': u / ticksPerHour % 24, 'm': u / ticksPerMinute % 60, 's': u / ticksPerSecond % 60}
	var sb strings.Builder
	for spec != "" {
		text, size := quotedText(spec)
		if size == 1 && text != "" && text != "%" {
			size = len(spec) - len(strings.TrimLeft(spec, text))
			part, ok := parts[text[0]]
			switch {
			case ok:
				text = fmt.Sprintf("%0*d", min(size, 8), part)
			case text == "f" || text == "F":
				text = fmt.Sprintf("%07d", u%ticksPerSecond)[:min(size, 7)]
			default:
				panic(formatError())
			}
		}
		sb.WriteString(strings.TrimPrefix(text, "%"))
		spec = spec[size:]
	}
	return sb.String()
}

// parseSpan is TimeSpan.Parse: [-][d.]hh:mm[:ss[.fffffff]], or days.
func parseSpan(s string) Value {
	rest, negative := strings.CutPrefix(strings.TrimSpace(s), "-")
	days, clock, ok := strings.Cut(rest, ".")
	switch {
	case rest != "" && allDigits(rest):
		clock = "00:00:00"
	case !ok || strings.Contains(days, ":"):
		days, clock = "0", rest
	}
	fields := strings.Split(clock, ":")
	if len(fields) == 2 {
		fields = append(fields, "0")
	}
	if len(fields) != 3 {
		panic(fail(Format, "String was not recognized as a valid TimeSpan."))
	}
	d, err1 := strconv.ParseUint(days, 10, 24)
	h, err2 := strconv.ParseUint(fields[0], 10, 8)
	m, err3 := strconv.ParseUint(fields[1], 10, 8)
	sec, err4 := strconv.ParseFloat(fields[2], 64)
	if errors.Join(err1, err2, err3, err4) != nil {
		panic(fail(Format, "String was not recognized as a valid TimeSpan."))
	}
	if h > 23 || m > 59 || !(sec >= 0 && sec < 60) {
		panic(fail(Overflow, "The TimeSpan could not be parsed because at least one of the numeric components is out of range or contains too many digits."))
	}
	n := int64(d)*ticksPerDay + int64(h)*ticksPerHour + int64(m)*ticksPerMinute + int64(math.Round(sec*ticksPerSecond))
	if negative {
		n = -n
	}
	return spanOf(n)
}

func spanMembers() []member {
	rows := append(formatMembers(), parseMembers(kTimeSpan)...)
	for _, unit := range []struct {
		name    string
		size, n int64 // size is the unit's length in ticks; n of these units make up the next larger unit
	}{
		{"Days", ticksPerDay, math.MaxInt64},
		{"Hours", ticksPerHour, 24},
		{"Minutes", ticksPerMinute, 60},
		{"Seconds", ticksPerSecond, 60},
		{"Milliseconds", ticksPerMilli, 1000},
	} {
		from := func(_ *frame, a []Value) Value {
			n := a[0].double() * float64(unit.size)
			if math.IsNaN(n) || math.Abs(n) > 9.2e18 {
				panic(fail(Overflow, "TimeSpan overflowed because the duration is too long."))
			}
			return spanOf(int64(math.Round(n)))
		}
		rows = append(rows, []member{
			{unit.name + " int", func(_ *frame, a []Value) Value { return integer(int(a[0].n / unit.size % unit.n)) }},
			{"Total" + unit.name + " double", func(_ *frame, a []Value) Value { return double(float64(a[0].n) / float64(unit.size)) }},
			{"static From" + unit.name + "(double value) TimeSpan", from},
		}...)
	}
	return append(rows, []member{
		{"new(long ticks)", func(_ *frame, a []Value) Value { return spanOf(a[0].n) }},
		{"new(int hours, int minutes, int seconds)", func(_ *frame, a []Value) Value { return spanSum(0, a) }},
		{"new(int days, int hours, int minutes, int seconds)", func(_ *frame, a []Value) Value { return spanSum(a[0].n, a[1:]) }},
		{"Ticks long", func(_ *frame, a []Value) Value { return long(a[0].n) }},
		{"static Zero TimeSpan", fixed(spanOf(0))},
		{"static MaxValue TimeSpan", fixed(spanOf(math.MaxInt64))},
		{"static MinValue TimeSpan", fixed(spanOf(math.MinInt64))},
		{"static FromTicks(long value) TimeSpan", func(_ *frame, a []Value) Value { return spanOf(a[0].n) }},
		{"Add(TimeSpan value) TimeSpan", func(_ *frame, a []Value) Value { return spanOf(a[0].n + a[1].n) }},
		{"Subtract(TimeSpan value) TimeSpan", func(_ *frame, a []Value) Value { return spanOf(a[0].n - a[1].n) }},
		{"Negate() TimeSpan", func(_ *frame, a []Value) Value { return spanOf(-a[0].n) }},
		{"Duration() TimeSpan", func(_ *frame, a []Value) Value { return spanOf(max(a[0].n, -a[0].n)) }},
		{"CompareTo(TimeSpan value) int", func(_ *frame, a []Value) Value { return integer(order(a[0], a[1])) }},
	}...)
}

// spanSum adds up days, hours, minutes and seconds.
func spanSum(days int64, a []Value) Value {
	if days > 10_675_199 || days < -10_675_199 {
		panic(fail(OutOfRange, "TimeSpan overflowed because the duration is too long."))
	}
	return spanOf(days*ticksPerDay + a[0].n*ticksPerHour + a[1].n*ticksPerMinute + a[2].n*ticksPerSecond)
}
