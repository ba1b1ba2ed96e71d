// Package externaldns is a webhook provider for ExternalDNS. It runs as a sidecar in each Kubernetes
// cluster, and keeps that cluster's endpoints in the plan through the admin API.
//
// A synchronization has three requests (webhook.go):
//
//	GET  /records          the records that this cluster's endpoints represent
//	POST /adjustendpoints  the records that Kubernetes asks for
//	POST /records          the difference, after ExternalDNS has applied its filters and policy
//
// Records cannot express all of a profile, so ExternalDNS's planner cannot tell whether one is up to date.
// owner.desired (profile.go) decides that. If it would change nothing, the second request returns the same
// records as the first. Otherwise it marks them, so that the third request includes them all.
//
// The name of an endpoint identifies its cluster, so the provider stores nothing. Every edit has the ETag
// of the profile as a condition, and bypasses no safety check (submit.go). guards.go holds back the changes
// that the nodes would accept although they are unsafe, and writes.go those that someone keeps undoing.
// assignments.go and overrides.go choose the names of endpoints so that overrides stay in effect.
//
// While Meridian's primary is down, answers and failover continue, and a later synchronization makes the
// changes that have failed.
package externaldns
