package demo

import (
	"fmt"
	"strings"
	"sync"
	"syscall"

	"meridian/internal/subprocess"
)

// process is a program that can be killed and run again. Its output is appended
// to a file.
type process struct {
	command []string
	log     string           // the file
	died    func(last error) // called when it ends without being killed

	mu  sync.Mutex
	now *subprocess.Process // nil: it was killed, or not started yet
}

// start runs the program. It reports false if it is running already.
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

// wait waits for the end of a run, and reports it unless it was killed.
func (p *process) wait(r *subprocess.Process) {
	<-r.Ended()
	p.mu.Lock()
	unasked := p.now == r
	p.mu.Unlock()
	if unasked {
		p.died(r.Failure())
	}
}

// kill ends the process at once (SIGKILL), as a loss of power would, and
// returns when it has ended. It reports false if it is not running.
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

// alive reports whether a run has not ended.
func alive(r *subprocess.Process) bool {
	if r == nil {
		return false
	}
	select {
	case <-r.Ended():
		return false
	default:
		return true
	}
}

// alive reports whether the program is running.
func (p *process) alive() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return alive(p.now)
}

// pid is the id of the process, 0 if it is not running.
func (p *process) pid() int {
	p.mu.Lock()
	defer p.mu.Unlock()
	if !alive(p.now) {
		return 0
	}
	return p.now.Pid()
}

// problem returns how the program ended although it was not killed; nil while
// it is running.
func (p *process) problem() error {
	p.mu.Lock()
	r := p.now
	p.mu.Unlock()
	if r == nil || alive(r) {
		return nil
	}
	return r.Failure()
}
