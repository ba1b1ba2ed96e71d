package cluster

import (
	"crypto/rand"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
)

// A connection through a load balancer reaches the gossip port of an arbitrary node behind that
// load balancer. This node, called the forwarder, passes the data on to the target node. The
// connection begins with a request and a reply:
//
//	request: wireForward, then the service and the target's id, encrypted with the gossip key
//	reply:   a status, and the forwarder's id
//
// After the reply, the client exchanges the same data with the target as on a direct connection, so
// the data is encrypted and authenticated from end to end. The exception is a packet tunnel
// (forwardPackets), which replaces UDP. There, the client sends one frame for each gossip packet,
// and the forwarder sends back only keep-alive bytes:
//
//	frame:   the target's id, a 16-bit length, and a gossip packet
const wireForward = 245

// forwardService says where a forwarder sends the data of a connection.
type forwardService byte

const (
	forwardGossip  forwardService = 1 // to the target's gossip port
	forwardStream  forwardService = 2 // to the target's port for calls and relays
	forwardPackets forwardService = 3 // forward each packet to the gossip port of its destination node
)

// Statuses in a forwarder's reply.
const (
	forwardAccepted    = 1
	forwardDeclined    = 2 // another forwarder may accept the request
	forwardUnreachable = 3
)

// nodeIDSize is the length of a NodeID.
const nodeIDSize = 2 * nodeIDBytes

var (
	errDeclined          = errors.New("the node that accepted the connection is stopping, is overloaded or does not know the target")
	errTargetUnreachable = errors.New("the node that accepted the connection cannot connect to the target")
)

// forwardRequest is the first message on a connection through a load balancer.
type forwardRequest struct {
	service forwardService
	target  NodeID // empty for forwardPackets
}

// forwardContext returns the additional authenticated data for encrypting a forward request. It
// prevents the request from being reused in another cluster or as another message type.
func (g *guard) forwardContext() []byte { return append([]byte{wireForward}, g.label...) }

func (g *guard) sealForwardRequest(r forwardRequest) []byte {
	plain := [1 + nodeIDSize]byte{byte(r.service)}
	copy(plain[1:], r.target)
	var nonce [sealHeader - 1]byte
	_, _ = rand.Read(nonce[:]) // never fails
	key := (*g.keys.keys.Load())[0]
	return key.aead.Seal(append([]byte{wireForward, 1}, nonce[:]...), nonce[:], plain[:], g.forwardContext())
}

// readForwardRequest reads a request whose first byte has already been read.
func (g *guard) readForwardRequest(r io.Reader) (forwardRequest, error) {
	var sealed [sealOverhead + 1 + nodeIDSize]byte
	if _, err := io.ReadFull(r, sealed[:]); err != nil {
		return forwardRequest{}, fmt.Errorf("reading forward request: %w", err)
	}
	plain, err := g.open(sealed[:], g.forwardContext())
	if err != nil {
		return forwardRequest{}, err
	}
	return forwardRequest{forwardService(plain[0]), NodeID(plain[1:])}, nil
}

func writeForwardReply(w io.Writer, status byte, forwarder NodeID) error {
	_, err := w.Write(append([]byte{status}, forwarder...))
	return err
}

// readForwardReply returns the forwarder's id if it has accepted the request.
func readForwardReply(r io.Reader) (NodeID, error) {
	var b [1 + nodeIDSize]byte
	if _, err := io.ReadFull(r, b[:]); err != nil {
		return "", fmt.Errorf("no node replied: %w", err)
	}
	switch b[0] {
	case forwardAccepted:
		return NodeID(b[1:]), nil
	case forwardDeclined:
		return "", errDeclined
	case forwardUnreachable:
		return "", errTargetUnreachable
	}
	return "", errors.New("the reply is not from the gossip port of a node")
}

func packetFrame(to NodeID, packet []byte) []byte {
	b := append(make([]byte, 0, nodeIDSize+2+len(packet)), to...)
	return append(binary.BigEndian.AppendUint16(b, uint16(len(packet))), packet...)
}

// readPacketFrame reads the next packet into buf.
func readPacketFrame(r io.Reader, buf []byte) (to NodeID, packet []byte, err error) {
	var head [nodeIDSize + 2]byte
	if _, err := io.ReadFull(r, head[:]); err != nil {
		return "", nil, err
	}
	n := int(binary.BigEndian.Uint16(head[nodeIDSize:]))
	if n > len(buf) {
		return "", nil, refusedSize
	}
	_, err = io.ReadFull(r, buf[:n])
	return NodeID(head[:nodeIDSize]), buf[:n], err
}
