package h1

import (
	"runtime"
	"testing"

	"golang.org/x/sys/unix"
)

// TestSignalsCloseNothing checks that a signal, of which the runtime sends many, does
// not cause an idle connection to be discarded.
func TestSignalsCloseNothing(t *testing.T) {
	pair, err := unix.Socketpair(unix.AF_UNIX, unix.SOCK_STREAM, 0)
	if err != nil {
		t.Fatal(err)
	}
	defer unix.Close(pair[0])
	defer unix.Close(pair[1])
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	thread, stop, stopped := unix.Gettid(), make(chan struct{}), make(chan struct{})
	go func() {
		defer close(stopped)
		for {
			select {
			case <-stop:
				return
			default:
				_ = unix.Tgkill(unix.Getpid(), thread, unix.SIGURG) // what it interrupts with
			}
		}
	}()
	for range 100_000 {
		if !socketIsQuiet(uintptr(pair[0])) {
			t.Error("an open socket with nothing to read is taken for a closed one")
			break
		}
	}
	close(stop)
	<-stopped
}
