package subprocess

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"slices"
	"strings"
	"syscall"
)

// Bind prepares a command that has not started: it gets a process group of its
// own, which the terminal's Ctrl-C does not reach and Signal does, and
// it is killed when this process dies. Programs that it starts itself are not;
// a script replaces itself by the last one (exec).
func Bind(cmd *exec.Cmd) {
	cmd.SysProcAttr = attributes()
	// What supervises this process (sd_notify(3)) gets no notifications from child processes.
	cmd.Env = slices.DeleteFunc(cmd.Environ(), func(v string) bool { return strings.HasPrefix(v, "NOTIFY_SOCKET=") })
}

// Signal sends a signal to a bound command and to those in its process group. A
// command that has ended gets none.
func Signal(p *os.Process, s syscall.Signal) error {
	err := p.Signal(syscall.Signal(0)) // after its end others may have its number
	if err == nil {
		err = syscall.Kill(-p.Pid, s)
	}
	if errors.Is(err, os.ErrProcessDone) || errors.Is(err, syscall.ESRCH) {
		return nil
	}
	return err
}

// Program is what Start runs.
type Program struct {
	Run []string // the program and its arguments
	Env []string // variables beside those of this process
	Log string   // a file that its output is added to
}

// Process is a program that was started.
type Process struct {
	cmd   *exec.Cmd
	input io.Closer // its standard input, which ends with this process
	ended chan struct{}
	state error // read after ended
	log   string
}

// ErrHeld is returned while a process that was started with the same log, maybe
// by an earlier run of this program, has not ended.
var ErrHeld = errors.New("the log is still written by a process that was started earlier")

// Start runs a program. The caller waits for its end.
func Start(p Program) (*Process, error) {
	log, err := os.OpenFile(p.Log, os.O_CREATE|os.O_WRONLY|os.O_APPEND, 0o600)
	if err != nil {
		return nil, err
	}
	defer log.Close() // the process has its own
	// The lock belongs to the open file, which the process inherits.
	if err := syscall.Flock(int(log.Fd()), syscall.LOCK_EX|syscall.LOCK_NB); err != nil {
		return nil, fmt.Errorf("%s: %w", p.Log, ErrHeld)
	}
	out := &Process{cmd: exec.Command(p.Run[0], p.Run[1:]...), ended: make(chan struct{}), log: p.Log}
	Bind(out.cmd)
	out.cmd.Env = append(out.cmd.Env, p.Env...)
	out.cmd.Stdout, out.cmd.Stderr = log, log
	if out.input, err = out.cmd.StdinPipe(); err != nil {
		return nil, err
	}
	if err := out.cmd.Start(); err != nil {
		return nil, err
	}
	go func() {
		out.state = out.cmd.Wait()
		close(out.ended)
	}()
	return out, nil
}

// Pid returns the number of the process.
func (p *Process) Pid() int { return p.cmd.Process.Pid }

// Ended returns a channel that is closed when the process has ended.
func (p *Process) Ended() <-chan struct{} { return p.ended }

// Signal sends a signal to the process and to those in its group. One that has
// ended gets none.
func (p *Process) Signal(s syscall.Signal) error { return Signal(p.cmd.Process, s) }

// Failure describes how a process that has ended did so, with the end of its
// log.
func (p *Process) Failure() error {
	<-p.ended
	how := "exit status 0"
	if p.state != nil {
		how = p.state.Error()
	}
	return fmt.Errorf("it ended (%s); the end of %s:\n%s", how, p.log, tail(p.log))
}

// lastWords is how much of a log is shown.
const lastWords = 2 << 10 // octets

// tail returns the end of a log.
func tail(name string) string {
	f, err := os.Open(name)
	if err != nil {
		return err.Error()
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil {
		return err.Error()
	}
	end, _ := io.ReadAll(io.NewSectionReader(f, max(0, info.Size()-lastWords), lastWords)) // what was read is shown
	return cmp.Or(strings.TrimSpace(string(end)), "nothing")
}
