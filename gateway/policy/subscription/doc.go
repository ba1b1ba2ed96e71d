// Package subscription defines the subscriptions that give consumers access to APIs,
// and finds the subscription that a key belongs to.
//
// Only the SHA-256 hashes of keys are kept. Any node may edit a subscription, so each
// version carries a version vector, and Merge combines concurrent versions in a way that
// never restores access that one of them has revoked.
//
// The package does no I/O. Package node/declare/subscriptions stores and replicates
// subscriptions, and package gateway/pipeline checks requests against an Index.
package subscription
