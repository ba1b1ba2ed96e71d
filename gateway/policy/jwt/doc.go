// Package jwt verifies JSON Web Tokens for the policies of a gateway and for the admin API. The
// cryptography is implemented by go-jose. The package must not import gateway/policy or configs.
//
// A Verifier checks the signature, issuer and lifetime of a token against the Rules of one
// policy. The policy then checks the audience and other claims of the Token.
//
// The Verifier holds the signing keys of OpenID providers. Those that the plan names are
// kept up to date without traffic, and shared through a Store (planned.go). A URL that is
// computed from a request is fetched on demand, and its keys stay in memory. Conflicts
// reports the planned providers whose issuer is not what the policies expect.
//
// It also caches parsed tokens, each with the fingerprint of the key that verified it. A
// cache entry does not mean that a token is accepted: every request checks that its own Rules
// still contain that key, and checks the claims again. The cache can therefore be shared by
// all policies, and needs no invalidation.
package jwt
