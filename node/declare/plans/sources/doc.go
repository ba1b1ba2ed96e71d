// Package sources remembers the document that each source has last applied: a node's service document, a
// pipeline's file or a team's file. The next document from that source is merged against it.
//
// The primary keeps the list, and the other nodes copy it, so that it survives a promotion. Both saving and
// copying happen in the background. A document that is missing or too old can make a later merge leave out a
// change, which is then reported as drift, but it never makes one undo the change of another writer.
package sources
