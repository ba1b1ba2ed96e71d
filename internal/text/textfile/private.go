package textfile

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"
)

// maxPrivate is the size limit, in bytes, of a file that contains secrets.
const maxPrivate = 64 << 10

// ReadPrivate is like Read for a file that contains secrets. The file must be at most
// 64 KiB and accessible only to its owner. A file of root may also be readable by one of
// this process's groups, which is how Kubernetes mounts a Secret.
func ReadPrivate(name string) ([]byte, error) {
	f, err := Open(name)
	if err != nil {
		return nil, err
	}
	info, err := f.Stat()
	if err != nil {
		return nil, errors.Join(err, f.Close())
	}
	groups, _ := os.Getgroups() // without them, only the primary group counts
	owner, group := ownerOf(info)
	if mode := info.Mode().Perm(); !isPrivate(mode, owner, group, os.Geteuid(), append(groups, os.Getegid())) {
		err = fmt.Errorf("permissions %04o allow access by other users; restrict them with chmod 600, or mount a Kubernetes Secret with defaultMode 0440 and an fsGroup", mode)
		return nil, errors.Join(&fs.PathError{Op: "read", Path: name, Err: err}, f.Close())
	}
	return readAndClose(f, name, maxPrivate)
}

// isPrivate reports whether a process with the given user and groups may treat a file as
// private.
func isPrivate(mode fs.FileMode, owner, group, user int, groups []int) bool {
	granted := owner == 0 && slices.Contains(groups, group) && (user != 0 || group != 0) // root does not need its own group
	return mode&0o077 == 0 || mode&0o077 == 0o040 && granted
}
