package outlier

import "sync/atomic"

// goldenRatio is the fractional part of the golden ratio, in units of 2^-64. Its multiples are spread
// evenly, and so is every periodic selection of them.
const goldenRatio = 0x9e3779b97f4a7c15

// Valve admits a quasi-random share of the requests, so that no pattern in the traffic, such as
// alternating reads and writes, decides which ones move. It is safe for concurrent use, and its
// zero value admits all.
type Valve struct{ refused, position atomic.Uint64 }

// Set sets the share to admit, from 0 to 1.
func (v *Valve) Set(share float64) { v.refused.Store(uint64((1 - min(max(share, 0), 1)) * (1 << 32))) }

// Admit reports whether the next request is admitted.
func (v *Valve) Admit() bool {
	refused := v.refused.Load()
	return refused == 0 || v.position.Add(goldenRatio)>>32 >= refused
}
