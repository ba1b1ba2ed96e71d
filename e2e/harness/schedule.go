//go:build linux

package harness

import (
	"errors"
	"fmt"
	"os"
	"path"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"
)

// scheduler makes the processes that share a directory run their tests as one package would: first
// the serial tests, one at a time, and then a limited number of parallel tests. It uses file locks,
// which the kernel releases if a process crashes:
//
//	pending   shared by the processes that have not finished their serial tests
//	machine   exclusive during serial tests, and shared during parallel tests
//	slot-N    held by one running test
type scheduler struct {
	dir   string
	slots int

	held      []*os.File // locks of the current phase
	endSerial sync.Once
	polling   chan struct{} // lets one test at a time look for a free slot
	parents   sync.Map      // test name → channel that is full while a subtest uses that test's slot
}

// schedule is nil unless this process runs together with other suites.
var schedule *scheduler

// Parallel replaces t.Parallel in the suites. It applies the limit of -parallel to all of them together.
func Parallel(t *testing.T) {
	t.Parallel()
	if schedule != nil {
		t.Cleanup(schedule.acquire(t.Name()))
	}
}

// newScheduler waits until no other process runs a test.
func newScheduler(dir string, slots int) *scheduler {
	s := &scheduler{dir: dir, slots: slots, polling: make(chan struct{}, 1)}
	s.held = []*os.File{s.lock("pending", syscall.LOCK_SH), s.lock("machine", syscall.LOCK_EX)}
	return s
}

// beginParallel waits until all processes have finished their serial tests.
func (s *scheduler) beginParallel() {
	s.release()
	s.lock("pending", syscall.LOCK_EX).Close()
	s.held = []*os.File{s.lock("machine", syscall.LOCK_SH)}
}

func (s *scheduler) release() {
	for _, file := range s.held {
		file.Close()
	}
}

// acquire waits for a slot for a parallel test. A subtest may also use the slot of its parent, which
// is waiting for it. Otherwise, waiting parents could occupy all slots.
func (s *scheduler) acquire(test string) (release func()) {
	if !strings.Contains(test, "/") {
		s.endSerial.Do(s.beginParallel) // Go resumes parallel tests after the last serial one
	}
	parentSlot := s.parentSlot(test)
	defer s.parents.Store(test, make(chan struct{}, 1))
	for {
		select {
		case parentSlot <- struct{}{}:
			return func() { <-parentSlot }
		case s.polling <- struct{}{}:
			slot := s.poll()
			<-s.polling
			if slot != nil {
				return func() { slot.Close() }
			}
		}
	}
}

// parentSlot returns the slot of a test's nearest parallel ancestor, or nil if it has none.
func (s *scheduler) parentSlot(test string) chan struct{} {
	for name := path.Dir(test); name != "."; name = path.Dir(name) {
		if slot, ok := s.parents.Load(name); ok {
			return slot.(chan struct{})
		}
	}
	return nil
}

// poll locks a free slot after a short wait, or returns nil. The wait gives other processes a turn.
func (s *scheduler) poll() *os.File {
	<-time.After(100 * time.Millisecond)
	for i := range s.slots {
		if slot := s.lock(fmt.Sprintf("slot-%d", i), syscall.LOCK_EX|syscall.LOCK_NB); slot != nil {
			return slot
		}
	}
	return nil
}

// lock locks a file until it is closed. With LOCK_NB, it returns nil if the file is already locked.
func (s *scheduler) lock(name string, how int) *os.File {
	file, err := os.OpenFile(filepath.Join(s.dir, name+".lock"), os.O_CREATE|os.O_RDWR, 0o600)
	if err != nil {
		panic(err)
	}
	for {
		switch err := syscall.Flock(int(file.Fd()), how); {
		case err == nil:
			return file
		case errors.Is(err, syscall.EWOULDBLOCK):
			file.Close()
			return nil
		case !errors.Is(err, syscall.EINTR):
			panic(fmt.Errorf("locking %s: %w", file.Name(), err))
		}
	}
}
