//go:build !linux

package subprocess

import "syscall"

// attributes cannot tie a program to this process here: the end of its standard
// input tells it.
func attributes() *syscall.SysProcAttr { return &syscall.SysProcAttr{Setpgid: true} }
