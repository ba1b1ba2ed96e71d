// Package eventlog delivers the events of log-to-eventhub without delaying requests.
//
// Each logger has a queue that is limited in events and bytes, and one goroutine that
// passes batches of encoded events to its Sink. An event that does not fit is dropped and
// counted. The package knows nothing about policies, files or webhooks.
package eventlog
