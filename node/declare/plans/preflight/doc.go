// Package preflight has the safety checks that hold a plan which would break an API that is
// receiving traffic (Check), or replace working servers with failing ones (Probe).
//
// Only a gateway knows what it can reach, so the primary sends the plan to each one (check.go).
// The gateway lists what every operation needs under both plans (needs.go), and tries what has
// changed (faults.go).
//
// The check must not block a repair. It ignores operations that are already broken, backends of
// other locations, and gateways that are out of service or unreachable.
// Check does not connect to backends, and does not cover destinations that depend on the request.
package preflight
