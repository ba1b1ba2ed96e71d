// Package tunnel copies the data of WebSockets and other upgraded connections.
//
// A Set runs the tunnels of a gateway. It ends one when the gateway stops, the client loses access or
// the backend is taken out of service. Both sides of a WebSocket then get a Close frame at the next
// frame boundary, and other protocols are half-closed.
package tunnel
