// Package udp provides server sockets for request/response protocols. It calls a
// function for each datagram and sends the reply from the address on which the datagram
// arrived.
//
// It manages the sockets, their options and buffers, and the read/write loop. It does
// not interpret datagrams and imports no other package of this module.
//
//	Open ─► Serve: read ─► Answer ─► write
//
// After Stop, datagrams that have already arrived are still answered.
//
// The loop reads and writes many datagrams per system call, on a thread that blocks in the kernel.
package udp
