// Package loglimit limits how often a message is logged. Use it for messages that
// clients or peers can trigger, so that they cannot flood the log.
//
// A Limiter allows a fixed number of lines per period and counts the rest. The
// caller writes the line, and reports the count of suppressed lines with it.
package loglimit
