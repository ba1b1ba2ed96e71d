package autoscale

import (
	"fmt"
	"strings"
	"testing"

	"meridian/internal/text/calendar"
)

// TestSpreadsheetTables checks that each table is read correctly, or that the result
// names the cause. Rows are separated by "|".
func TestSpreadsheetTables(t *testing.T) {
	const read = "2026-12-21 08:00 80 3"
	for _, c := range []struct {
		name, text string
		order      calendar.DateOrder
		want       string // the first measurement; empty for an error
		message    string // in the error or the warnings; empty if there must be none
	}{
		{"two candidates", "time,Capacity (Min),Capacity (Avg)|2026-12-21 08:00,20,80", "", "", `"Capacity (Min)" (column 2), "Capacity (Avg)" (column 3)`},
		{"a column twice", "time,Capacity,units,Units|2026-12-21 08:00,80,3,4", "", "", `"units" could be any of`},
		{"the exact name wins", "time,Capacity (Min),Capacity,units|2026-12-21 08:00,20,80,3", "", read, `ignoring "Capacity (Min)"`},
		{"not an average", "time,Capacity (Max),units|2026-12-21 08:00,80,3", "", read, "as if it were the average"},
		{"units with a qualifier", "time,Capacity (Avg),Units (Avg)|2026-12-21 08:00,80,3", "", read, ""},
		{"units by another name", "time,Capacity,Instances|2026-12-21 08:00,80,3", "", "2026-12-21 08:00 80 0", `ignored: "Instances"`},
		{"no values", "time,Capacity|2026-12-21 08:00,", "", "", `column "Capacity" has no values`},
		{"no units", "time,Capacity,units|2026-12-21 08:00,80,", "", "2026-12-21 08:00 80 0", `column "units" has no values`},
		{"date and time apart", "Date,Time,Capacity,units|2026-12-21,8:00 AM,80,3|2026-12-21,8:05 AM,80,3", "", read, ""},
		{"serial numbers apart", "Time,Date,Capacity,units|0.333333,46377,80,3", "", read, ""},
		{"a bad time of day", "Date,Time,Capacity|2026-12-21,morning,80", "", "", `"morning": must be a time of day`},
		{"two times", "Time (UTC),Time (local),Capacity|2026-12-21 08:00,2026-12-21 09:00,80", "", "", "the time could be any of"},
		{"a zone in the header", "Time (JST),Capacity,units|2026-12-21 08:00,80,3", "", read, "read as UTC"},
		{"a title with a time", "Time range,December|TimeGrain,Timestamp,Capacity,units|PT5M,2026-12-21 08:00,80,3", "", read, ""},
		{"month first", "time,Capacity,units|12/21/26 8:00,80,3", "", read, ""},
		{"a later row decides", "time,Capacity,units|01/12/2026 08:00,80,3|13/12/2026 08:00,80,3", "", "2026-12-01 08:00 80 3", ""},
		{"no row decides", "time,Capacity|01/02/2026 08:00,80", "", "", "--date-order dmy if it is 1 February 2026, or --date-order mdy if it is 2 January 2026"},
		{"a short year", "time,Capacity|26/12/21 08:00,80", "", "", "--date-order ymd if it is 21 December 2026"},
		{"the option decides", "time,Capacity,units|01/02/2026 08:00,80,3", calendar.MonthFirst, "2026-01-02 08:00 80 3", ""},
		{"dots put the day first", "time,Capacity,units|01.02.2026 08:00,80,3", "", "2026-02-01 08:00 80 3", ""},
		{"mixed orders", "time,Capacity|21/12/2026,80|12/22/2026,80", "", "", `line 3, column 1: "12/22/2026": must be a date that exists`},
		{"Japanese", "日時,Ｃａｐａｃｉｔｙ（％）,units|２０２６年１２月２１日\u3000８：００,８０％,３", "", read, ""},
		{"no-break spaces", "time,Capacity\u00a0(%),units|2026-12-21\u00a08:00\u202fAM,80,3", "", read, ""},
		{"curly quotes", "“time”,Capacity|2026-12-21,80", "", "", `the first row is "\u201ctime\u201d", "Capacity"`},
		{"a typographic minus", "time,Capacity|2026-12-21,\u221280", "", "", `"\u221280": must be a number`},
		{"error values", "time,Capacity,units|2026-12-21 08:00,80,3|2026-12-21 08:05,#DIV/0!,3|2026-12-21 08:10,#NV,3", "", read, `"#DIV/0!" is a spreadsheet error value; treating 2 of the 3`},
		{"only error values", "time,Capacity|2026-12-21 08:00,#N/A", "", "", `has no values: "#N/A" is a spreadsheet error value`},
		{"a narrow column", "time,Capacity|########,80", "", "", "too narrow"},
		{"thousands or decimals", "time;Capacity|2026-12-21;1.234", "", "", "is ambiguous because it may contain a thousands separator"},
		{"decimals", "time;Capacity|2026-12-21;1.234|2026-12-22;1.5", "", "2026-12-21 00:00 1.234 0", ""},
		{"thousands", "time;Capacity|2026-12-21;1.234,5", "", "2026-12-21 00:00 1234.5 0", ""},
		{"an open quote", `time,Capacity,note|2026-12-21,80,"a|2026-12-22,80,b`, "", "", `line 2, column 1: "2026-12-21,80,\"a": quotes must enclose`},
		{"a code page", "time,Capacity|2026\x94N12\x8c\x8e21\x93\xfa,80", "", "", "not UTF-8"},
	} {
		load, warnings, err := ReadMeasurements([]byte(strings.ReplaceAll(c.text, "|", "\n")), []string{Capacity}, c.order)
		got, message := "", fmt.Sprint(err)
		if err == nil {
			got = fmt.Sprint(load[0].At.Format("2006-01-02 15:04 "), load[0].Values[Capacity], load[0].Units)
			message = strings.Trim(fmt.Sprint(warnings), "[]")
		}
		if got != c.want || !strings.Contains(message, c.message) || c.message == "" && message != "" {
			t.Errorf("%s: got %q with %q, want %q with %q", c.name, got, message, c.want, c.message)
		}
	}
}
