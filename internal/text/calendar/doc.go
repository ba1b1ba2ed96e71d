// Package calendar says when the clocks of a time zone show a time of a day, also
// on days on which they change. It also parses dates and times as spreadsheets write
// them (Stamp).
//
// It is pure, and imports nothing of this module.
package calendar
