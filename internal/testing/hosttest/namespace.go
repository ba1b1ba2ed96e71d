package hosttest

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"os"
	"os/exec"
	"runtime"
	"strings"
	"sync"
	"syscall"
	"testing"

	"golang.org/x/sys/unix"
)

// Namespace is the name of a network namespace. The empty name means the host's namespace.
type Namespace string

// NewNamespace creates a namespace with the given addresses on its loopback interface. It is
// deleted when the test ends.
func NewNamespace(t *testing.T, addresses ...string) Namespace {
	t.Helper()
	NeedRoot(t)
	Need(t, "ip")
	name := fmt.Sprintf("e2e-%d-%x", os.Getpid(), rand.Uint32())
	Run(t, "ip", "netns", "add", name)
	t.Cleanup(func() {
		if out, err := exec.Command("ip", "netns", "delete", name).CombinedOutput(); err != nil {
			t.Errorf("deleting namespace %s: %v\n%s", name, err, out)
		}
	})
	commands := []string{"link set lo up"}
	for _, a := range addresses {
		flags := ""
		if strings.Contains(a, ":") {
			flags = " nodad"
		}
		commands = append(commands, "address add "+a+" dev lo"+flags)
	}
	Namespace(name).Batch(t, commands...)
	return Namespace(name)
}

// Command returns the arguments that run a command in the namespace.
func (n Namespace) Command(args ...string) []string {
	if n == "" {
		return args
	}
	return append([]string{"ip", "netns", "exec", string(n)}, args...)
}

// Inside calls do on a thread in the namespace, so that the sockets it creates belong to the
// namespace.
func (n Namespace) Inside(t *testing.T, do func()) {
	t.Helper()
	if n == "" {
		do()
		return
	}
	done := make(chan error)
	go func() { done <- n.Visit(do) }()
	if err := <-done; err != nil {
		t.Fatal(err)
	}
}

// Visit runs do in the namespace and then switches the thread back. The thread must be preserved,
// because its exit would kill the child processes that it started. Only if switching back fails
// does it stay locked and exit with its goroutine.
func (n Namespace) Visit(do func()) error {
	leave, err := n.enter()
	if err != nil {
		return err
	}
	do()
	return leave()
}

// DialFrom connects from the namespace to an IP address and port. Unlike a dial inside Visit, it
// does not occupy a thread while it waits.
func (n Namespace) DialFrom(ctx context.Context, from net.Addr, to string) (net.Conn, error) {
	leave, err := n.enter()
	if err != nil {
		return nil, err
	}
	defer func() { _ = leave() }() // in case no socket is created
	dialer := net.Dialer{LocalAddr: from, Control: func(string, string, syscall.RawConn) error { return leave() }}
	return dialer.DialContext(ctx, from.Network(), to)
}

// enter moves the goroutine into the namespace until it calls leave, which it may do repeatedly.
func (n Namespace) enter() (leave func() error, err error) {
	there, err := os.Open("/run/netns/" + string(n))
	if err != nil {
		return nil, err
	}
	defer there.Close()
	runtime.LockOSThread()
	home, err := os.Open("/proc/thread-self/ns/net")
	if err != nil {
		runtime.UnlockOSThread()
		return nil, err
	}
	leave = sync.OnceValue(func() error {
		defer home.Close()
		if err := unix.Setns(int(home.Fd()), unix.CLONE_NEWNET); err != nil {
			return fmt.Errorf("leaving namespace %s: %w", n, err)
		}
		runtime.UnlockOSThread()
		return nil
	})
	if err := unix.Setns(int(there.Fd()), unix.CLONE_NEWNET); err != nil {
		return nil, errors.Join(fmt.Errorf("entering namespace %s: %w", n, err), leave())
	}
	return leave, nil
}

// IP runs an ip command in the namespace.
func (n Namespace) IP(t *testing.T, format string, args ...any) {
	t.Helper()
	Run(t, append([]string{"ip", "-n", string(n)}, strings.Fields(fmt.Sprintf(format, args...))...)...)
}
