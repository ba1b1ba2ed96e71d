// Package canary is the safety check that tries a plan on live requests before it is committed.
//
//	primary: which gateways have traffic? ─► the busiest one ─► one in each other location ─► commit
//	gateway: serve the plan, and compare the results with its own recent ones (judge.go)
//
// A gateway returns to the active plan as soon as requests fail, unless they also fail at gateways that are not in
// the trial. Otherwise it keeps the new plan until the commit. It does so under a lease, so the loss of the primary
// needs no recovery.
package canary
