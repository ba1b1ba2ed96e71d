// Package secret protects data that must not be readable in the state of the
// cluster: encrypted values, keys derived from the cluster's key, and the
// hashes of the tokens of the admin API.
//
//	secrets key ─► Key ─► Ring ─► Seal, Open ─► Secret.Encode ─► (signed, replicated by cluster)
//	cluster key ─► Derive(purpose, generation) ─► cookie and relay keys
//	NewToken ─► clear text, shown once, and Hash ─► Token.Encode ─► Tokens.Lookup
//
// The secrets key is put on each node by hand and is never sent. The only clear
// text that leaves this package is returned by Open and NewToken, and the
// caller keeps it out of logs, errors and answers: those show Name, Version,
// Fingerprint.
//
// It imports nothing of this module, and reads no file.
package secret
