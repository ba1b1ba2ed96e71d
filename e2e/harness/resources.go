//go:build linux

package harness

import (
	"context"
	"fmt"
	"os"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"meridian/internal/testing/hosttest"
)

// CPUTime is the processor time a process has used.
func CPUTime(t *testing.T, pid int) time.Duration {
	t.Helper()
	text := hosttest.Read(t, fmt.Sprintf("/proc/%d/stat", pid))
	fields := strings.Fields(text[strings.LastIndex(text, ")")+1:])
	ticks := 0
	for _, f := range fields[11:13] { // user and system time, in hundredths of a second
		n, err := strconv.Atoi(f)
		if err != nil {
			t.Fatal(err)
		}
		ticks += n
	}
	return time.Duration(ticks) * 10 * time.Millisecond
}

// AnonymousMemory returns the resident anonymous memory of the process in bytes
// (RssAnon in proc_pid_status(5)), which is its heap and stacks. It excludes the
// pages of the binary, because the kernel can drop those at any time.
func AnonymousMemory(p *hosttest.Process) (int, error) {
	status, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", p.Cmd.Process.Pid))
	if err != nil {
		return 0, err
	}
	for line := range strings.Lines(string(status)) {
		if f := strings.Fields(line); len(f) == 3 && f[0] == "RssAnon:" {
			kb, err := strconv.Atoi(f[1])
			return kb << 10, err
		}
	}
	return 0, fmt.Errorf("the status of process %d has no RssAnon", p.Cmd.Process.Pid)
}

// WatchMemory returns the current anonymous memory of the process, and a function
// that stops watching and returns the highest value since. The kernel keeps no
// high-water mark for anonymous memory, so it is sampled.
func WatchMemory(t *testing.T, p *hosttest.Process) (before int, peak func() int) {
	t.Helper()
	before, err := AnonymousMemory(p)
	if err != nil {
		t.Fatal(err)
	}
	highest := before
	ctx, stop := context.WithCancel(t.Context())
	var sampler sync.WaitGroup
	t.Cleanup(sampler.Wait)
	sampler.Go(func() {
		ticker := time.NewTicker(10 * time.Millisecond)
		defer ticker.Stop()
		for err == nil && ctx.Err() == nil {
			<-ticker.C
			var used int
			used, err = AnonymousMemory(p)
			highest = max(highest, used)
		}
	})
	return before, func() int {
		t.Helper()
		stop()
		sampler.Wait()
		if err != nil {
			t.Fatal(err)
		}
		return highest
	}
}
