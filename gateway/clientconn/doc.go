// Package clientconn accepts the connections of a gateway, and holds the state that outlasts a request.
//
// A Listener limits the number of connections and reads the PROXY protocol. A Conn times out stalled
// writes, and closes itself if its client floods it with HTTP/2 control frames or resets. It does not
// parse HTTP, so the handler reports requests and bodies to it. The listeners of a gateway form a
// Group, which counts connections and decides when to close them so that their clients move elsewhere.
package clientconn
