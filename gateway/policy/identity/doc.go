// Package identity obtains and caches the access tokens of
// authentication-managed-identity.
//
// A Source comes from the node file and has no default address. Tokens are fetched only
// when a request needs one, so an idle node sends nothing. They are kept only in memory,
// and no error or log line contains a token or a credential.
package identity
