// Package secret protects data that must not be readable in the replicated cluster
// state. It encrypts secrets, derives keys from the cluster key, and hashes admin API
// tokens.
//
//	secrets key ─► Key ─► Ring ─► Seal, Open ─► Secret.Encode ─► (signed, replicated by cluster)
//	cluster key ─► Derive(purpose, generation) ─► cookie and relay keys
//	NewToken ─► plaintext, shown once, and Hash ─► Token.Encode ─► Tokens.Lookup
//
// The operator installs the secrets key on each node; it is never sent over the
// network. Only Open and NewToken return plaintext. Callers must keep it out of logs,
// errors and responses, and show the Name, Version and Fingerprint instead.
//
// The package reads no files and imports no other package of this module.
package secret
