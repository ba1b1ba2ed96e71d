// Package sources remembers the document that each source has last applied: a node's service document, a
// pipeline's file or a team's file. The next document from that source is merged against it.
//
// The primary keeps the list, and the other nodes copy it, so that it survives a promotion. Both saving and
// copying happen in the background. Without its previous document, the next one of a source is compared
// with the plan history, which errs towards leaving a change out and reporting it as drift.
package sources
