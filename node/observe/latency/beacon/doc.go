// Package beacon makes browsers measure the locations that they were not sent to,
// and finds out which resolver they use.
//
//	publisher ─► Follow ─► targets: one URL for each healthy location
//	gateway ─► Script ─► browser ─► a few connections to each target, which its gateway measures
//	                        └► lookup of a token ─► resolver ─► name server ─► Lookup ─► Options.Resolver
//
// The browser reports no figures. A token is a DNS label that holds the client's
// network and an expiry time, sealed with a key that all nodes derive from the gossip
// keys. A client can therefore register resolvers only for its own network, and only
// a few.
package beacon
