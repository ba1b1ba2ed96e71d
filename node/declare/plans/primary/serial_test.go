package primary

import (
	"fmt"
	"math"
	"math/rand/v2"
	"testing"

	"meridian/cluster"
	"meridian/cluster/intent"
)

// TestSerialsAreUnique lets nodes write plans and be promoted without hearing of
// each other, and occasionally learn another node's plan.
func TestSerialsAreUnique(t *testing.T) {
	type state struct {
		term, seq, highest uint64
		primary            bool
	}
	for seed := range uint64(20) {
		random := rand.New(rand.NewPCG(seed, 0))
		nodes := []state{{1, 1, 1, true}, {1, 1, 1, false}, {1, 1, 1, false}}
		used := map[uint64]bool{1: true}
		write := func(i int, promotion bool) {
			n := &nodes[i]
			seq := nextSeq(n.highest, n.term, uint64(i), promotion)
			if used[seq] || seq <= n.highest || seq-n.highest >= 1<<31 {
				t.Fatalf("seed %d: node %d got serial %d after %d, used before: %t", seed, i, seq, n.highest, used[seq])
			}
			used[seq], n.seq, n.highest = true, seq, seq
		}
		for range 100 {
			i := random.IntN(len(nodes))
			switch n, other := &nodes[i], nodes[random.IntN(len(nodes))]; random.IntN(3) {
			case 0:
				n.term, n.primary = n.term+1, true
				write(i, true)
			case 1:
				if other.term > n.term || other.term == n.term && other.seq > n.seq {
					*n = state{other.term, other.seq, max(n.highest, other.seq), false}
				}
			default:
				for range random.IntN(2 * blockSize) {
					if n.primary {
						write(i, false)
					}
				}
			}
		}
	}
}

func TestNextSeq(t *testing.T) {
	for _, tt := range []struct {
		name       string
		last, term uint64
		promotion  bool
		want       uint64
	}{
		{"the first term counts up", 41, 1, false, 42},
		{"a term begun by an earlier release counts up", 41, 3, false, 42},
		{"a promotion", 41, 2, true, 2_007_000},
		{"a promotion after those of an earlier release", 41, 5, true, 5_007_000},
		{"a full block", 2_007_999, 2, false, 3_007_000},
		{"the block of another node", 2_500_003, 3, false, 3_007_000},
		{"no block is left", math.MaxUint32 - 5000, 4294, true, math.MaxUint32 - 4999},
	} {
		if got := nextSeq(tt.last, tt.term, 7, tt.promotion); got != tt.want {
			t.Errorf("%s: got %d, want %d", tt.name, got, tt.want)
		}
	}
}

func TestNodesOwnDifferentBlocks(t *testing.T) {
	var registered []intent.Node
	for i := range 200 {
		registered = append(registered, intent.Node{ID: intent.NodeID(fmt.Sprintf("%032x", i*i))})
	}
	owners := map[uint64]intent.NodeID{}
	for _, n := range registered {
		block := blockOf(cluster.NodeID(n.ID), registered)
		if other, taken := owners[block]; taken {
			t.Fatalf("nodes %s and %s both own block %d", other, n.ID, block)
		}
		owners[block] = n.ID
	}
}
