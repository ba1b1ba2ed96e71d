package demo

import (
	"context"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

// shell is a process that runs a script.
func shell(t *testing.T, script string) (p *process, died chan error) {
	t.Helper()
	died = make(chan error, 1)
	p = &process{
		command: []string{"/bin/sh", "-c", script}, log: filepath.Join(t.TempDir(), "log"),
		died: func(err error) { died <- err },
	}
	if _, err := p.start(); err != nil {
		t.Fatal(err)
	}
	return p, died
}

// TestProcessKilled checks that a killed process is not reported as failed, and can be
// restarted.
func TestProcessKilled(t *testing.T) {
	p, died := shell(t, "read line")
	if again, err := p.start(); again || err != nil || !p.alive() || p.pid() < 1 {
		t.Errorf("second start: got %v, %v, alive %v, pid %d", again, err, p.alive(), p.pid())
	}
	if killed, err := p.kill(); !killed || err != nil || p.alive() || p.pid() != 0 || p.problem() != nil {
		t.Errorf("kill: got %v, %v, alive %v, pid %d, problem %v", killed, err, p.alive(), p.pid(), p.problem())
	}
	if again, err := p.kill(); again || err != nil {
		t.Errorf("second kill: got %v, %v", again, err)
	}
	if again, err := p.start(); !again || err != nil {
		t.Errorf("start again: got %v, %v", again, err)
	}
	if _, err := p.kill(); err != nil {
		t.Errorf("kill again: got %v", err)
	}
	select {
	case err := <-died:
		t.Errorf("got told of %v, want nothing: it was killed", err)
	default:
	}
}

// TestProcessDies checks that an unexpected exit is reported with the process's last
// output.
func TestProcessDies(t *testing.T) {
	p, died := shell(t, "echo no such port >&2; exit 3")
	select {
	case err := <-died:
		if text := err.Error(); !strings.Contains(text, "exit status 3") || !strings.Contains(text, "no such port") {
			t.Errorf("got %q, want the status and the end of the log", text)
		}
	case <-time.After(10 * time.Second):
		t.Fatal("nobody was told")
	}
	if p.problem() == nil || p.alive() {
		t.Errorf("got problem %v, alive %v, want one that has ended", p.problem(), p.alive())
	}
}

// TestStartFails checks that a node that fails to start is reported immediately with
// the end of its log, and that nothing is left behind.
func TestStartFails(t *testing.T) {
	const oneFails = `case "$*" in *westeurope*) echo bad luck; exit 7;; esac; exec cat`
	d, err := New(Options{Runtime: filepath.Join(t.TempDir(), "run"), Program: []string{"/bin/sh", "-c", oneFails}})
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), readyTimeout/4)
	defer cancel()
	err = d.Start(ctx)
	if ctx.Err() != nil {
		t.Error("it waited for the nodes that run")
	}
	if err == nil || !strings.Contains(err.Error(), "bad luck") || !strings.Contains(err.Error(), "exit status 7") {
		t.Errorf("got %v, want the status and the end of the log", err)
	}
	if err := d.Shutdown(t.Context()); err != nil {
		t.Error(err)
	}
	if _, err := os.Stat(d.dir); !os.IsNotExist(err) {
		t.Errorf("folder %s: got %v, want it removed", d.dir, err)
	}
}
