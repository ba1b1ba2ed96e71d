// Package importcheck verifies a DNS import. It serves the compiled document in memory, with the code
// that a node uses, and compares the answers with the importer's input. It sends no packets.
//
// input.go models the old provider, and server.go runs the document for synthetic clients. verify.go
// compares static groups, routed.go those that a profile answers, and names.go the names without
// records. outage.go finds the servers that stay in the answers when they die.
//
// The package knows nothing of how the input was translated. It does not compare shares of traffic,
// or which region is nearest to a client.
package importcheck
