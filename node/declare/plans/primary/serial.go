package primary

import (
	"hash/crc32"
	"math"

	"meridian/cluster"
	"meridian/cluster/intent"
)

// A plan's sequence number is the SOA serial of its zones, so two different
// plans must not share one. After a promotion that cannot be ensured by adding
// one: the old primary, or another node promoted across a partition, may be
// using the next numbers. So only the first term counts up from 1. From
// 2,000,000 on, every million is divided into blocks, one for each node, and a
// promoted node continues in its own block of a later million.
const (
	blockSize      = 1000
	blocksPerRound = 1000
	roundSize      = blockSize * blocksPerRound
	firstRound     = 2
)

// nextSeq returns the sequence number that follows last for the node that owns
// the given block.
func nextSeq(last, term, block uint64, promotion bool) uint64 {
	next := last + 1
	if !promotion && (next < firstRound*roundSize || next/blockSize%blocksPerRound == block) {
		return next
	}
	// Starting no lower than the term keeps serials rising when a higher term wins.
	start := max(firstRound, term, last/roundSize+1)*roundSize + block*blockSize
	if start > math.MaxUint32 { // after about 4,000 promotions
		return next
	}
	return start
}

// blockOf returns the block of a node. It is derived from the node's ID, so that it
// does not change when other nodes come and go. If two IDs give the same block, the
// node that registered later takes the next free one.
func blockOf(id cluster.NodeID, registered []intent.Node) uint64 {
	taken := map[uint64]bool{}
	assign := func(id string) uint64 {
		block := uint64(crc32.ChecksumIEEE([]byte(id))) % blocksPerRound
		for taken[block] && len(taken) < blocksPerRound {
			block = (block + 1) % blocksPerRound
		}
		taken[block] = true
		return block
	}
	for _, n := range registered {
		if cluster.NodeID(n.ID) == id {
			break
		}
		assign(string(n.ID))
	}
	return assign(string(id))
}
