// Package notify sends notifications to the chat channels, pagers and webhooks that the
// service document lists under notifications.
//
//	status, overrides, drills, plan ─► snapshot ─┐
//	record of what was announced ────────────────┴► compare ─► message ─► queue ─► receivers
//
// Only one node sends, the longest-running live one. What has been announced and what
// is still queued is stored in one record, which is replicated to every node's disk. If
// the sender fails, the next node resumes from that record with the same message IDs.
// During a network partition, each side has a sender.
//
// Changes within a few seconds are batched into one message, and a problem that is
// resolved within that time is not announced. Problems that began together form one
// incident, which is resolved when the last of them is.
//
// The URLs and keys of receivers are secrets. They are never written to the record, and
// are redacted from responses and errors.
package notify
