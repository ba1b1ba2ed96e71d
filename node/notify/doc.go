// Package notify sends notifications to the chats, pagers and programs that the
// service document lists under notifications.
//
//	status, orders, drills, plan ─► snapshot ─┐
//	record of what was notified ──────────────┴► compare ─► message ─► queue ─► receivers
//
// Of the nodes that send reports, the one that runs longest acts. What was notified
// and what still has to be sent is one record, which all nodes have on their disks: if
// the node that acts is gone, the next one goes on from there, with the same ids.
// While the network is split, each side acts.
//
// All that changes within a few seconds is one message. A problem that is over before
// that is in none. Problems that began together are one incident, which is over when the
// last of them is.
//
// URLs and keys of receivers are secrets: they are in the compiled plan alone, not in the
// record, and are cut out of answers and errors.
package notify
