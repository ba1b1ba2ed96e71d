// Package cache stores responses and values for the gateway's policies.
//
// A Cache has an internal Store in memory, and optionally an external one in Redis. Both
// hold byte strings with an expiry time, so the rest of the package works with either.
//
// Each URL has an index, which holds the header names in Vary and a random epoch. The key
// of a response is a hash of the epoch, the values of those headers and the request's
// partition, which identifies the user. Removing the index therefore invalidates the
// responses of all users in one step.
//
// A Transaction is one request's use of the cache. Its RoundTrip method implements a shared
// cache as in RFC 9111, and Lookup and Save store responses for a fixed duration. A body is
// copied while it streams to the client, so storing never holds back a response.
//
// Removals and purges that Redis has missed wait in a backlog, and Redis is not read until
// they have been repeated. That includes those that a failover has undone (failover.go). If
// Redis denies SCAN, a purge is applied to each key when that is looked up (deferred.go).
//
// The package does not import gateway/policy or configs.
package cache
