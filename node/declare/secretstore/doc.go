// Package secretstore stores the secrets that plans reference and the tokens of the
// admin API, and replicates them to all nodes.
//
// Secret values are encrypted with the keys in node.secretsKeyFile before they leave
// the node that received them. Only the hashes of tokens are stored.
//
// The table keeps all versions of a secret that were written concurrently, as it does for
// overrides. Values chooses one of them, and the conflict is reported until the next change.
package secretstore
