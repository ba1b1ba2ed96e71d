// Package notify sends notifications to the chat channels, pagers and webhooks that the
// service document lists under notifications.
//
//	status, overrides, drills, plan ─► snapshot ─┐
//	record of what was announced ────────────────┴► compare ─► message ─► queue ─► receivers
//
// Only one node sends, the longest-running live one. It keeps in memory what has been
// announced and what is still queued, so the number of problems is not limited. That state
// is replicated to every node's disk as one record. If the sender fails, the next node
// resumes from the record with the same message IDs.
//
// The record is limited in size. An incident that does not fit is stored only by its ID,
// and the next sender closes it and announces its problems again. During a network
// partition, each side has a sender. Only one side's record survives, and the other side's
// incidents are closed in the same way. What a side without a majority could not deliver is
// checked again when contact returns (ownview.go).
//
// A receiver that is down misses only outdated notices. It is always told about the
// problems that are still open, and about the end of those that it may have heard of.
//
// Changes within a few seconds are batched into one message, and a problem that is
// resolved within that time is not announced. Problems with the same cause form one
// incident (causes.go).
//
// The URLs and keys of receivers are secrets. They are never written to the record, and
// are redacted from responses and errors.
package notify
