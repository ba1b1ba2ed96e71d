// Package outgoing sends requests to external servers that are notified of events:
// signed, and repeated until they are accepted or permanently rejected.
//
//	Message ─► Post ─► answer, or an error and when to try again
//	            ▲                          │
//	            └───────── Repeat ◄────────┘
//
// No error has the URL of a message or what it was sent with: both may hold secrets.
package outgoing
