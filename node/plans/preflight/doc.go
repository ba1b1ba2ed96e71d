// Package preflight is the safety check that holds a plan which would break an API that is
// receiving traffic.
//
// Only a gateway knows what it can reach, so the primary sends the plan to each one (check.go).
// The gateway lists what every operation needs under both plans (needs.go), and tries what has
// changed (faults.go).
//
// The check must not block a repair. It ignores operations that are already broken, backends of
// other locations, and gateways that are out of service, unreachable or of an earlier release.
package preflight
