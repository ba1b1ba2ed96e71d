//go:build !linux

package epoll

import (
	"errors"
	"syscall"
)

// Poller is not available on this platform.
type Poller struct{}

// New returns errors.ErrUnsupported.
func New() (*Poller, error) { return nil, errors.ErrUnsupported }

// WatchOnce returns errors.ErrUnsupported.
func (*Poller) WatchOnce(syscall.Conn, uint64) error { return errors.ErrUnsupported }

// Run returns immediately.
func (*Poller) Run(func(id uint64)) {}

// Close does nothing.
func (*Poller) Close() {}
