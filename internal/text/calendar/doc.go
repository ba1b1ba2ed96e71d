// Package calendar converts a local date and time of day to an instant, including on
// days when daylight saving time starts or ends (see Day). It also parses the date and
// time formats that spreadsheets write (see Stamp).
//
// The package never reads the clock and imports no other package of this module.
package calendar
