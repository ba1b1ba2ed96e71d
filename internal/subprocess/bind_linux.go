package subprocess

import "syscall"

// attributes has the kernel kill a program when this process has died. Strictly,
// when the thread that started it has: Go ends no threads but those of goroutines
// that end while they hold one (runtime.LockOSThread), and we have none.
func attributes() *syscall.SysProcAttr {
	return &syscall.SysProcAttr{Setpgid: true, Pdeathsig: syscall.SIGKILL}
}
