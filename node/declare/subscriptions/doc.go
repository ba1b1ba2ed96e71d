// Package subscriptions stores the subscriptions of a service, replicates them to all
// nodes, and keeps the index in which the gateway looks up keys.
//
// Each edit writes one record with the whole subscription. The ledger keeps concurrent
// records side by side, and readers combine them with subscription.Merge. Keys are hashed
// by the node that receives or generates them, and never leave it in any other form.
package subscriptions
