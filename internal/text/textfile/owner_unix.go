//go:build unix

package textfile

import (
	"io/fs"
	"syscall"
)

// ownerOf returns the user and group of a file, or -1 if they are unknown.
func ownerOf(info fs.FileInfo) (user, group int) {
	if stat, ok := info.Sys().(*syscall.Stat_t); ok {
		return int(stat.Uid), int(stat.Gid)
	}
	return -1, -1
}
