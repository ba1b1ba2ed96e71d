package diskspace

import (
	"fmt"

	"golang.org/x/sys/unix"
)

// Reserve is the space that a writer leaves free: Bytes, or Share of the disk if that is less.
type Reserve struct{ Bytes, Share float64 }

// Check returns an error if writing size bytes to the disk of path would use the reserve. It
// returns nil if the file system does not report its size.
func (r Reserve) Check(path string, size int) error {
	var disk unix.Statfs_t
	known := unix.Statfs(path, &disk) == nil && disk.Blocks > 0
	free, total := float64(disk.Bavail)*float64(disk.Bsize), float64(disk.Blocks)*float64(disk.Bsize)
	if known && free-float64(size) < min(r.Bytes, r.Share*total) {
		return fmt.Errorf("the disk of %s is almost full", path)
	}
	return nil
}
