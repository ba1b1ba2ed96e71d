// Package announcer makes BIRD announce the routes that a node asks for.
//
// It runs as a separate process, so that it can withdraw the routes of a node that has crashed or is
// frozen. Each round compares the wanted state with BIRD's actual state, so either program may restart
// at any time. holddown.go delays the return of a route that keeps failing, and bird.go is the client
// for BIRD's control socket.
package announcer
