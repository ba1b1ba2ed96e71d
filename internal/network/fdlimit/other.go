//go:build !linux && !darwin

package fdlimit

import "math"

// Get returns no limit, because it is unknown on this system.
func Get() uint64 { return math.MaxUint64 }
