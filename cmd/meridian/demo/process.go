package demo

import (
	"fmt"
	"strings"
	"sync"
	"syscall"

	"meridian/internal/await"
	"meridian/internal/subprocess"
)

// process is a program that can be killed and restarted. Its output is appended to a
// log file.
type process struct {
	command []string
	log     string           // path of the log file
	died    func(last error) // called if the program exits without being killed

	mu  sync.Mutex
	now *subprocess.Process // nil before start and after kill
}

// start runs the program. It returns false if the program is already running.
func (p *process) start() (bool, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if alive(p.now) {
		return false, nil
	}
	r, err := subprocess.Start(subprocess.Program{Run: p.command, Log: p.log})
	if err != nil {
		return false, fmt.Errorf("starting %s: %w", strings.Join(p.command, " "), err)
	}
	p.now = r
	go p.wait(r)
	return true, nil
}

// wait waits for r to exit, and calls died unless it was killed.
func (p *process) wait(r *subprocess.Process) {
	<-r.Ended()
	p.mu.Lock()
	unasked := p.now == r
	p.mu.Unlock()
	if unasked {
		p.died(r.Failure())
	}
}

// kill sends SIGKILL and waits for the process to exit. It returns false if the process
// is not running.
func (p *process) kill() (bool, error) {
	p.mu.Lock()
	r := p.now
	p.now = nil
	p.mu.Unlock()
	if !alive(r) {
		return false, nil
	}
	err := r.Signal(syscall.SIGKILL)
	<-r.Ended()
	return true, err
}

// alive reports whether r is still running.
func alive(r *subprocess.Process) bool { return r != nil && !await.Closed(r.Ended()) }

// alive reports whether the program is running.
func (p *process) alive() bool { return p.pid() != 0 }

// pid returns the process ID, or 0 if the program is not running.
func (p *process) pid() int {
	p.mu.Lock()
	defer p.mu.Unlock()
	if !alive(p.now) {
		return 0
	}
	return p.now.Pid()
}

// problem returns the reason why the program exited unexpectedly, or nil if it did not.
func (p *process) problem() error {
	p.mu.Lock()
	r := p.now
	p.mu.Unlock()
	if r == nil || alive(r) {
		return nil
	}
	return r.Failure()
}
