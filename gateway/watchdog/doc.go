// Package watchdog has the timers that abort a running request: StallTimer if its client is too
// slow, and Access if its client is no longer authorized.
package watchdog
