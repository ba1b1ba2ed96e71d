package calendar

import (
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

	numbers [3]int    // the three numbers of the date, in the order in which they were written
	order   DateOrder // empty if the text does not determine the order
	usual   DateOrder // the order that is conventional for this format; may be empty
	offset  time.Duration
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
	if s.order != "" {
		order = s.order
	}
	field := func(letter byte) int { return s.numbers[strings.IndexByte(string(order), letter)] }
	year, month, day := field('y'), time.Month(field('m')), field('d')
	if year < 100 {
		year += 2000
	}
	midnight := time.Date(year, month, day, 0, 0, 0, 0, time.UTC)
	valid := s.HasDate && year >= 1900 && year <= 9999 && DayOf(midnight, time.UTC) == Day{year, month, day}
	return midnight.Add(s.Clock - s.offset), valid
}

// StampParser parses dates and times as spreadsheets and monitoring systems write
// them.
type StampParser struct{ compact, dotted, clock, token *regexp.Regexp }

// NewStampParser returns a parser.
func NewStampParser() *StampParser {
	return &StampParser{
		compact: regexp.MustCompile(`^((?:19|20)\d\d)(\d\d)(\d\d)(?:[t _]?(\d\d)(\d\d)(\d\d)?(z|[+-]\d{4})?)?$`),
		dotted:  regexp.MustCompile(`(\d{4},? (?:klo |kl\. )?\d\d?)\.(\d\d)(?:\.(\d\d))?$`),
		clock: regexp.MustCompile(`(午前|午後|上午|下午|오전|오후)? ?(\d\d?)` +
			`(?:(?:[:h時时시] ?(\d\d?)[分분]?(?:[: ]?(\d\d?(?:[.,]\d+)?)[秒초]?)??|[時时시])(?: ?([ap])\.? ?m\b\.?)?| ?([ap])\.? ?m\b\.?)` +
			` ?(?:z|utc|gmt)?(?: ?([+-])(\d\d?):?(\d\d)?(?: utc)?)?(?:$|[ ,])`),
		token: regexp.MustCompile(`\d+|\pL+`),
	}
}

// Parse reads a date, a time of day, or both. It accepts numeric dates, month names in
// several languages, Japanese, Chinese and Korean dates, AM and PM, UTC offsets, Unix
// times, and the serial numbers of spreadsheets. Full-width characters must have been
// replaced.
func (p *StampParser) Parse(text string) (s Stamp, ok bool) {
	text = strings.Join(strings.Fields(strings.ToLower(text)), " ")
	if m := p.compact.FindStringSubmatch(text); m != nil {
		text = m[1] + "-" + m[2] + "-" + m[3]
		if m[4] != "" {
			text += " " + strings.TrimSuffix(m[4]+":"+m[5]+":"+m[6], ":") + m[7]
		}
	} else if n, err := strconv.ParseFloat(strings.Replace(text, ",", ".", 1), 64); err == nil {
		return numberStamp(n)
	}
	if m := p.dotted.FindStringSubmatch(text); m != nil {
		text = strings.TrimSuffix(text, m[0]) + strings.TrimSuffix(m[1]+":"+m[2]+":"+m[3], ":")
	}
	if m := p.clock.FindStringSubmatch(text); m != nil {
		if !s.setClock(m) {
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
	year, month, date := t.UTC().Date()
	clock := t.Sub(t.Truncate(24 * time.Hour))
	return Stamp{HasDate: true, HasClock: clock != 0 || n >= 1e8, Clock: clock, numbers: [3]int{year, int(month), date}, order: YearFirst}, true
}

// setClock takes the time of day from a match of StampParser.clock.
func (s *Stamp) setClock(m []string) bool {
	number := func(i int) float64 {
		n, _ := strconv.ParseFloat(strings.Replace(m[i], ",", ".", 1), 64) // 0 for a part that is absent
		return n
	}
	hour, minute, second := number(2), number(3), number(4)
	if half := m[1] + m[5] + m[6]; half != "" {
		if hour > 12 {
			return false
		}
		if hour = math.Mod(hour, 12); slices.Contains([]string{"p", "午後", "下午", "오후"}, half) {
			hour += 12
		}
	}
	s.HasClock, s.Clock = true, time.Duration(math.Round((hour*3600+minute*60+second)*1e9))
	if s.offset = time.Duration(number(8)*60+number(9)) * time.Minute; m[7] == "-" {
		s.offset = -s.offset
	}
	return s.Clock <= 24*time.Hour && minute < 60 && second < 61 && number(8) <= 14 && number(9) < 60
}

// setDate takes the date from its numbers and words.
func (s *Stamp) setDate(tokens []string, dotted bool) bool {
	var numbers []int
	month, era := 0, 0
	for _, token := range tokens {
		n, err := strconv.Atoi(token)
		switch {
		case err == nil:
			numbers = append(numbers, n)
		case len(numbers) == 0 && eraStart(token) > 0:
			era, s.order = eraStart(token), YearFirst
		case token == "年" || token == "년":
			s.order = YearFirst
		case isFiller(token):
		case monthOf(token) > 0 && (month == 0 || tokens[0] == "mar"): // also Tuesday in Spanish and French
			month = monthOf(token)
		default:
			return false
		}
	}
	return s.setNumbers(numbers, month, era, dotted)
}

func (s *Stamp) setNumbers(numbers []int, month, era int, dotted bool) bool {
	if month > 0 && len(numbers) == 2 {
		numbers, s.order = []int{numbers[0], month, numbers[1]}, DayFirst
	} else if month > 0 || len(numbers) != 3 {
		return false
	}
	if numbers[0] += era; numbers[0] > 999 {
		s.order = YearFirst
	}
	if dotted && s.order == "" {
		s.usual = DayFirst
	}
	s.HasDate, s.numbers = true, [3]int(numbers)
	return true
}

// eraStart returns the year before the first one of a Japanese era, or 0.
func eraStart(word string) int {
	switch word {
	case "令和", "令", "r":
		return 2018
	case "平成", "平", "h":
		return 1988
	}
	return 0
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

// isFiller reports whether a word in a date carries no information, as a weekday or
// the "th" of "4th".
func isFiller(word string) bool {
	const fillers = " t at of st nd rd th er de del a à às las um uhr den kl klo 월 일" +
		" mon tue tues wed thu thur thurs fri sat sun monday tuesday wednesday thursday friday saturday sunday" +
		" mo di mi do fr sa so montag dienstag mittwoch donnerstag freitag samstag sonntag" +
		" lun mer jeu ven sam dim lundi mardi mercredi jeudi vendredi samedi dimanche" +
		" lunes martes miércoles jueves viernes sábado domingo "
	return strings.Contains(fillers, " "+word+" ") || strings.Trim(word, "月火水木金土日曜") == ""
}
