// Package bgp decides which of a node's routes should be announced. It does not speak BGP: another
// process reads the decisions from the admin API, so that the routes of a dead node are withdrawn too.
//
// decide.go is pure. routes.go gathers its facts, speaker.go tracks what this machine really announces,
// status.go follows the gateways that this node is the backup for, and probes.go keeps health checks
// away from backups. A request that arrives at a backup follows the rules of gateway/disposition.
package bgp
