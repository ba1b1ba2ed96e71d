// Package timezone parses IANA and Windows time zone names, and the local times of schedules.
package timezone
