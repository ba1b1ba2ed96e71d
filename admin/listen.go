package admin

import (
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"time"

	"meridian/admin/api"
)

// listenTCP binds o.Listen and reports whether it is a non-loopback address. Such an
// address is rejected unless both TLS and authentication are configured.
func listenTCP(o Options) (l net.Listener, beyond bool, err error) {
	host, _, err := net.SplitHostPort(o.Listen)
	if err != nil {
		return nil, false, fmt.Errorf("admin listen address %q: must be host:port: %w", o.Listen, err)
	}
	if err := o.beyondLoopback(); err != nil && !api.IsLoopback(host) {
		return nil, false, err
	}
	if l, err = o.Bind(o.Listen, func() (net.Listener, error) { return net.Listen("tcp", o.Listen) }); err != nil {
		return nil, false, fmt.Errorf("binding admin listen address %q: %w", o.Listen, err)
	}
	bound, ok := l.Addr().(*net.TCPAddr)
	beyond = !ok || !bound.IP.IsLoopback()
	if err := o.beyondLoopback(); err != nil && beyond {
		_ = l.Close()
		return nil, false, fmt.Errorf("%w; it resolves to %v", err, l.Addr())
	}
	return l, beyond, nil
}

// maxSocketPath is the longest socket path that all supported kernels accept, minus the
// suffix of the temporary name used for binding.
const maxSocketPath = 102

// socket is a listener on a unix socket that removes its own file when it is
// closed, but no other.
type socket struct {
	*net.UnixListener
	path string
	file fs.FileInfo
}

// listenUnix binds a unix socket with mode 0600. It replaces a socket file left by a
// dead process, and fails if another process is listening. The socket is moved to its
// final path only after its mode is set.
func listenUnix(path string) (net.Listener, error) {
	if len(path) > maxSocketPath {
		return nil, fmt.Errorf("admin socket %q: the path has %d bytes, but the limit is %d", path, len(path), maxSocketPath)
	}
	if err := checkVacant(path); err != nil {
		return nil, err
	}
	l, file, err := bindUnix(path)
	if err != nil {
		return nil, fmt.Errorf("binding admin socket %q: %w", path, err)
	}
	return &socket{UnixListener: l, path: path, file: file}, nil
}

// bindUnix binds to a temporary name next to path, sets the mode and renames the socket
// to path.
func bindUnix(path string) (*net.UnixListener, fs.FileInfo, error) {
	fresh := path + ".new"
	if err := os.Remove(fresh); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, nil, err
	}
	l, err := net.ListenUnix("unix", &net.UnixAddr{Name: fresh, Net: "unix"})
	if err != nil {
		return nil, nil, err
	}
	l.SetUnlinkOnClose(false)
	file, err := publish(fresh, path)
	if err != nil {
		return nil, nil, errors.Join(err, l.Close(), os.Remove(fresh))
	}
	return l, file, nil
}

func publish(fresh, path string) (fs.FileInfo, error) {
	if err := os.Chmod(fresh, 0o600); err != nil {
		return nil, err
	}
	if err := os.Rename(fresh, path); err != nil {
		return nil, err
	}
	return os.Lstat(path)
}

// checkVacant reports whether path is free: absent, or a socket without a
// listener.
func checkVacant(path string) error {
	file, err := os.Lstat(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return fmt.Errorf("admin socket %q: %w", path, err)
	}
	if file.Mode().Type() != fs.ModeSocket {
		return fmt.Errorf("admin socket %q: the file exists and is not a socket (%v)", path, file.Mode().Type())
	}
	conn, err := net.DialTimeout("unix", path, time.Second)
	if err == nil {
		_ = conn.Close()
		return fmt.Errorf("admin socket %q: another process is listening on it", path)
	}
	return nil
}

// Close closes the listener and removes its file.
func (s *socket) Close() error {
	err := s.UnixListener.Close()
	if file, statErr := os.Lstat(s.path); statErr == nil && os.SameFile(file, s.file) {
		err = errors.Join(err, os.Remove(s.path))
	}
	return err
}
