//go:build !unix

package load

import "time"

// processTime reports that the CPU time of this process is not available on this
// system.
func processTime() (used time.Duration, known bool) { return 0, false }
