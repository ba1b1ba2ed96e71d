// Package canary is the safety check that tries a plan on live requests before it is committed.
//
//	primary: which gateways have traffic? ─► the busiest one ─► one in each other location ─► commit
//	gateway: serve the plan, and compare the results with its own recent ones (judge.go)
//
// A gateway serves the plan only for the few seconds that the primary's call grants, and stops as soon as
// requests fail, so the loss of the primary needs no recovery. A plan is held only if it fails twice.
package canary
