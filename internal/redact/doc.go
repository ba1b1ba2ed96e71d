// Package redact masks the values of secrets in text that people and other systems read.
//
// A secret named value becomes part of a policy, and from there of URLs and host names, which any
// library may quote in an error. So messages are not masked where they are written. A node has one
// Redactor, which learns each secret when it is decrypted, and is applied where text leaves:
//
//	secret store ─► Redactor ─┬─► log (Handler)
//	                          ├─► problems and events, and so notifications and the history (Value)
//	                          └─► responses of the admin API, and descriptions for other nodes (Value)
//
// A Set does the matching. Traces of requests use their own, which also holds the client's
// credentials and the values that expressions compute from secrets.
package redact
