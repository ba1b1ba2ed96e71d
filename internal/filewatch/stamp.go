package filewatch

import (
	"crypto/sha256"
	"encoding/binary"
	"time"

	"golang.org/x/sys/unix"
)

// Stamp returns a hash of the inode numbers, sizes and times of files, following symbolic links.
// It includes the inode's change time, which tools such as cp -p and rsync cannot preserve.
func Stamp(names []string) [sha256.Size]byte {
	var text []byte
	for _, name := range names {
		var info unix.Stat_t
		if unix.Stat(name, &info) == nil {
			for _, n := range [...]int64{int64(info.Ino), info.Size, info.Mtim.Nano(), info.Ctim.Nano()} {
				text = binary.AppendVarint(text, n)
			}
		}
		text = append(text, 0) // a missing file also changes the hash
	}
	return sha256.Sum256(text)
}

// Lazy notices changes when the files are needed, without a goroutine. The zero value is ready to
// use. It is not safe for concurrent use.
type Lazy struct {
	checked time.Time
	loaded  [sha256.Size]byte
}

// Reload calls load if the files have changed since it last succeeded. It checks them at most once
// per interval.
func (l *Lazy) Reload(now time.Time, interval time.Duration, load func() error, names ...string) (err error) {
	if !l.checked.IsZero() && now.Sub(l.checked) < interval {
		return nil
	}
	l.checked = now
	if stamp := Stamp(names); stamp != l.loaded {
		if err = load(); err == nil {
			l.loaded = stamp
		}
	}
	return err
}
