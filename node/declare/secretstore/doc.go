// Package secretstore stores the secrets that plans reference and the tokens of the
// admin API, and replicates them to all nodes.
//
// Secret values are encrypted with the keys in node.secretsKeyFile before they leave
// the node that received them. Only the hashes of tokens are stored.
package secretstore
