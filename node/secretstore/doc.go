// Package secretstore keeps the secrets that plans name, and the tokens of the
// admin API. Values are encrypted with the keys of node.secretsKeyFile before
// they leave the node that received them.
package secretstore
