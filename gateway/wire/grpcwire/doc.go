// Package grpcwire holds the parts of the gRPC protocol that a proxy needs: recognizing
// a call, status codes and their HTTP equivalents, the grpc-timeout and grpc-message
// headers, and message boundaries. It never looks inside a message.
//
// The protocol is specified in doc/PROTOCOL-HTTP2.md of the gRPC project.
package grpcwire
