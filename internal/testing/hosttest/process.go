package hosttest

import (
	"os"
	"os/exec"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"meridian/internal/await"
)

// Process is a background command that is killed when the test ends.
type Process struct {
	Cmd   *exec.Cmd
	Ended chan struct{} // closed when the process has exited
	Err   error         // the result, valid once Ended is closed
	Log   Output
}

// Output collects the output of a process. It is safe for concurrent use.
type Output struct {
	mu   sync.Mutex
	text strings.Builder
}

func (l *Output) Write(p []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.Write(p)
}

func (l *Output) String() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.String()
}

// Start runs a command in the background. The command is killed when the test ends or the test
// binary dies.
func Start(t *testing.T, env []string, args ...string) *Process {
	t.Helper()
	cmd := exec.Command(args[0], args[1:]...)
	cmd.Env = append(os.Environ(), env...)
	return StartCommand(t, cmd)
}

// StartCommand is Start for a prepared command. Its standard output is logged unless
// the command sends it elsewhere.
func StartCommand(t *testing.T, cmd *exec.Cmd) *Process {
	t.Helper()
	p := &Process{Cmd: cmd, Ended: make(chan struct{})}
	p.Cmd.Stderr = &p.Log
	if p.Cmd.Stdout == nil {
		p.Cmd.Stdout = &p.Log
	}
	p.Cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	if err := p.Cmd.Start(); err != nil {
		t.Fatal(err)
	}
	go func() {
		p.Err = p.Cmd.Wait()
		close(p.Ended)
	}()
	t.Cleanup(func() {
		p.Kill()
		if t.Failed() {
			t.Logf("%s printed:\n%s", strings.Join(cmd.Args, " "), Tail(p.Log.String()))
		}
	})
	return p
}

// Tail returns the last lines of a text.
func Tail(text string) string {
	lines := strings.Split(text, "\n")
	return strings.Join(lines[max(0, len(lines)-60):], "\n")
}

// Alive reports whether the process is still running.
func (p *Process) Alive() bool { return !await.Closed(p.Ended) }

func (p *Process) Signal(t *testing.T, s syscall.Signal) {
	t.Helper()
	if err := p.Cmd.Process.Signal(s); err != nil {
		t.Fatalf("sending %v to process %d: %v", s, p.Cmd.Process.Pid, err)
	}
}

// Kill sends SIGKILL and waits for the process to exit.
func (p *Process) Kill() {
	_ = p.Cmd.Process.Kill() // it may have exited already
	<-p.Ended
}

// Stop sends a signal, waits for the process to exit and returns its exit error.
func (p *Process) Stop(t *testing.T, with syscall.Signal) error {
	t.Helper()
	p.Signal(t, with)
	select {
	case <-p.Ended:
		return p.Err
	case <-time.After(15 * time.Second):
		t.Fatalf("process %d is still running 15 s after %v", p.Cmd.Process.Pid, with)
		return nil
	}
}

// Says waits until the output of the process contains text.
func (p *Process) Says(t *testing.T, within time.Duration, text string) {
	t.Helper()
	Eventually(t, within, "printing "+text, func() (bool, string) {
		all := p.Log.String()
		return strings.Contains(all, text), Tail(all)
	})
}
