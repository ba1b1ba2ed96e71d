// Package duration parses and formats the durations used in configuration files and in
// the admin API. It accepts both Go syntax (2m30s) and the ISO 8601 syntax that Azure
// uses (PT2M30S).
package duration
