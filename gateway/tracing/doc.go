// Package tracing exports the spans of a gateway to an OpenTelemetry collector, with OTLP over HTTP or gRPC.
// It is the only package that imports the OpenTelemetry SDK. The gateway decides what a span contains, and calls
// a Tracer through an interface.
//
// The SDK reads most of the standard OTEL_* variables itself. This package reads those that decide whether there is
// an exporter, and which one.
//
// Finished spans wait in a queue of fixed length, which one goroutine exports in batches. If the collector is slow
// or unreachable, spans are dropped, and requests are not affected.
package tracing
