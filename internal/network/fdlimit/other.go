//go:build !linux && !darwin

package fdlimit

import (
	"math"
	"net"
	"time"
)

// Get returns no limit, because it is unknown on this system.
func Get() uint64 { return math.MaxUint64 }

func awaitClient(net.Listener, time.Duration) bool { return true }
