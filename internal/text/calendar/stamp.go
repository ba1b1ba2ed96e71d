package calendar

import (
	"cmp"
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
)

// DateOrder is the order of day, month and year in a date that has only numbers.
type DateOrder string

// The date orders.
const (
	DayFirst   DateOrder = "dmy"
	MonthFirst DateOrder = "mdy"
	YearFirst  DateOrder = "ymd"
)

// DateOrders lists the date orders.
func DateOrders() []DateOrder { return []DateOrder{DayFirst, MonthFirst, YearFirst} }

// Stamp is a parsed date, time of day, or both. An ambiguous date such as 01/02/2026
// needs a DateOrder to be converted to a time.
type Stamp struct {
	HasDate, HasClock bool
	Clock             time.Duration // since midnight

	date   string    // three numbers, in the order in which they were written, separated by spaces
	order  DateOrder // empty if the text does not determine the order
	usual  DateOrder // the order that is conventional for this format; may be empty
	offset time.Duration
}

// WithClock returns the stamp with the time of day and the UTC offset of another.
func (s Stamp) WithClock(other Stamp) Stamp {
	s.HasClock, s.Clock, s.offset = true, other.Clock, other.offset
	return s
}

// UsualOrder returns the order that the spelling implies, as 1.2.2026 implies
// DayFirst. It is empty if the spelling implies none.
func (s Stamp) UsualOrder() DateOrder { return s.usual }

// Time returns the time in UTC. It uses order only if the text does not determine the
// order. It reports false if the date does not exist.
func (s Stamp) Time(order DateOrder) (time.Time, bool) {
	layout := strings.NewReplacer("d", " 2", "m", " 1", "y", " Y").Replace(string(cmp.Or(s.order, order)))[1:]
	midnight, ok := parseAny(s.date, strings.Replace(layout, "Y", "2006", 1), strings.Replace(layout, "Y", "06", 1))
	return midnight.Add(s.Clock - s.offset), ok && midnight.Year() >= 1900
}

// parseAny parses text with the first layout that fits.
func parseAny(text string, layouts ...string) (time.Time, bool) {
	for _, layout := range layouts {
		if t, err := time.Parse(layout, text); err == nil {
			return t, true
		}
	}
	return time.Time{}, false
}

// StampParser parses dates and times as spreadsheets and monitoring systems write
// them.
type StampParser struct{ dotted, clock, token *regexp.Regexp }

// NewStampParser returns a parser.
func NewStampParser() *StampParser {
	return &StampParser{
		dotted: regexp.MustCompile(`(\d{4},? \d\d?)\.(\d\d)(?:\.(\d\d))?$`), // 20.05, as in Finland and Denmark
		clock: regexp.MustCompile(`(午前|午後|上午|下午|오전|오후)? ?(\d+:\d\d(?::\d\d(?:[.,]\d+)?)?)` +
			`(?: ?([ap])\.? ?m\b\.?)? ?(?:z|utc|gmt)?(?: ?([+-])(\d\d?):?(\d\d)?(?: utc)?)?(?:$|[ ,])`),
		token: regexp.MustCompile(`\d+|\pL+`),
	}
}

// Parse reads a date, a time of day, or both. It accepts numeric dates, month names in
// several languages, Japanese, Chinese and Korean dates, AM and PM, UTC offsets, Unix
// times, and the serial numbers of spreadsheets. Full-width characters must have been
// replaced.
func (p *StampParser) Parse(text string) (s Stamp, ok bool) {
	compact := []string{"20060102T150405Z0700", "20060102T150405", "20060102150405", "200601021504", "20060102"}
	if t, ok := parseAny(text, compact...); ok {
		return stampOf(t, len(text) > len("20060102")), true
	}
	if n, err := strconv.ParseFloat(strings.Replace(text, ",", ".", 1), 64); err == nil {
		return numberStamp(n)
	}
	text = strings.Join(strings.Fields(strings.ToLower(text)), " ")
	if m := p.dotted.FindStringSubmatch(text); m != nil {
		text = strings.TrimSuffix(text, m[0]) + strings.TrimSuffix(m[1]+":"+m[2]+":"+m[3], ":")
	}
	if m := p.clock.FindStringSubmatch(text); m != nil {
		if !s.setClock(m[2], m[1]+m[3]) || !s.setOffset(m[4], m[5], m[6]) {
			return s, false
		}
		text = strings.Replace(text, m[0], " ", 1)
	}
	tokens := p.token.FindAllString(text, -1)
	if len(tokens) == 0 {
		return s, s.HasClock
	}
	return s, s.setDate(tokens, strings.Count(text, ".") >= 2)
}

func stampOf(t time.Time, hasClock bool) Stamp {
	return Stamp{HasDate: true, HasClock: hasClock, Clock: clockOf(t), date: t.UTC().Format("2006 1 2"), order: YearFirst}
}

// clockOf returns the time since midnight in UTC.
func clockOf(t time.Time) time.Duration { return t.Sub(t.Truncate(24 * time.Hour)) }

// numberStamp interprets a plain number by its size.
func numberStamp(n float64) (Stamp, bool) {
	const day = 24 * 60 * 60
	var t time.Time
	switch {
	case n >= 0 && n < 1: // the time of day in a spreadsheet
		return Stamp{HasClock: true, Clock: time.Duration(math.Round(n*day)) * time.Second}, true
	case n >= 30_000 && n < 80_000: // days since 30 December 1899: the years 1982 to 2118
		t = time.Unix(int64(math.Round((n-25569)*day)), 0)
	case n >= 1e8 && n < 1e19: // Unix time in seconds, milliseconds, microseconds or nanoseconds
		for n *= 1000; n >= 1e14; {
			n /= 1000
		}
		t = time.UnixMilli(int64(math.Round(n)))
	default:
		return Stamp{}, false
	}
	return stampOf(t, clockOf(t) != 0 || n >= 1e8), true
}

// setClock parses the time of day. half is empty, or says whether it is before or after noon.
func (s *Stamp) setClock(clock, half string) bool {
	switch half {
	case "a", "午前", "上午", "오전":
		clock += "AM"
	case "p", "午後", "下午", "오후":
		clock += "PM"
	default:
		clock += half
	}
	t, ok := parseAny(clock, "15:04", "15:04:05", "3:04PM", "3:04:05PM")
	s.HasClock, s.Clock = true, clockOf(t)
	return ok
}

// setOffset parses the parts of a UTC offset, which may all be empty.
func (s *Stamp) setOffset(sign, hours, minutes string) bool {
	t, ok := parseAny(cmp.Or(hours, "0")+":"+cmp.Or(minutes, "00"), "15:04")
	if s.offset = clockOf(t); sign == "-" {
		s.offset = -s.offset
	}
	return ok && t.Hour() <= 14
}

// setDate takes the date from its numbers and words.
func (s *Stamp) setDate(tokens []string, dotted bool) bool {
	var numbers []string
	month := 0
	for _, token := range tokens {
		switch {
		case token[0] <= '9':
			numbers = append(numbers, token)
		case token == "年" || token == "년":
			s.order = YearFirst
		case isFiller(token):
		case month == 0 && monthOf(token) > 0:
			month = monthOf(token)
		default:
			return false
		}
	}
	if month > 0 && len(numbers) > 0 {
		numbers, s.order = slices.Insert(numbers, 1, strconv.Itoa(month)), DayFirst
	}
	if len(numbers) != 3 {
		return false
	}
	if len(numbers[0]) == 4 {
		s.order = YearFirst
	}
	if dotted && s.order == "" {
		s.usual = DayFirst
	}
	s.HasDate, s.date = true, strings.Join(numbers, " ")
	return true
}

// monthNames are in English, German, French, Spanish, Italian, Portuguese and Dutch.
//
//nolint:misspell // not English
const monthNames = ` january januar jänner janvier enero gennaio janeiro januari
 february februar février fevrier febrero febbraio fevereiro februari
 march märz maerz mrz mars marzo março maart mrt
 april avril abril aprile
 may mai mayo maggio maio mei
 june juni juin junio giugno junho
 july juli juillet julio luglio julho
 august août aout agosto augustus
 september septembre septiembre settembre setembro
 october oktober octobre octubre ottobre outubro
 november novembre noviembre novembro
 december dezember décembre decembre diciembre dicembre dezembro`

// monthOf returns the month that a name or an abbreviation stands for, or 0.
func monthOf(word string) (month int) {
	for i, names := range strings.Split(monthNames, "\n") {
		if len(word) >= 3 && strings.Contains(names, " "+word) {
			if month > 0 {
				return 0
			}
			month = i + 1
		}
	}
	return month
}

// isFiller reports whether a word in a date carries no information, as an English weekday or
// the "th" of "4th".
func isFiller(word string) bool {
	_, isWeekday := parseAny(word, "Mon", "Monday")
	return isWeekday || strings.Contains(" t at st nd rd th de 月 日 월 일 ", " "+word+" ")
}
