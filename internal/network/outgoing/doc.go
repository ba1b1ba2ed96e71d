// Package outgoing delivers webhook requests to external servers. Requests are signed,
// and retried until they are accepted or permanently rejected.
//
//	Message ─► Post ─► response, or an error and the time of the next retry
//	            ▲                          │
//	            └───────── Repeat ◄────────┘
//
// Errors never include a message's URL or credentials, because both may contain
// secrets.
package outgoing
