//go:build linux

package rig

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

const stopTime = 5 * time.Second

// Process is a program that this package has started, with its children.
type Process struct {
	cmd  *exec.Cmd
	log  *os.File
	done chan struct{}
}

// Start runs argv on one core, with its output in a file. If core is negative,
// the system chooses the core. The caller stops the process.
func Start(argv []string, dir, logPath string, core int) (*Process, error) {
	log, err := os.Create(logPath)
	if err != nil {
		return nil, err
	}
	cmd := exec.Command(argv[0], argv[1:]...)
	cmd.Dir, cmd.Stdout, cmd.Stderr = dir, log, log
	cmd.Env = append(os.Environ(), "HOME="+dir, "XDG_CONFIG_HOME="+dir, "XDG_DATA_HOME="+dir)
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true, Pdeathsig: syscall.SIGKILL}
	p := &Process{cmd: cmd, log: log, done: make(chan struct{})}
	if err := startOn(core, cmd.Start); err != nil {
		return nil, errors.Join(fmt.Errorf("starting %s: %w", argv[0], err), log.Close())
	}
	go func() {
		defer close(p.done)
		_ = cmd.Wait() // its log has the reason
	}()
	return p, nil
}

// PID returns the id of the process.
func (p *Process) PID() int { return p.cmd.Process.Pid }

// Ended reports whether the process has ended.
func (p *Process) Ended() bool {
	select {
	case <-p.done:
		return true
	default:
		return false
	}
}

// Stop ends the process and its group: first with SIGTERM, then by force.
func (p *Process) Stop() error {
	_ = syscall.Kill(p.cmd.Process.Pid, syscall.SIGTERM) // it may have ended already
	select {
	case <-p.done:
	case <-time.After(stopTime):
	}
	_ = syscall.Kill(-p.cmd.Process.Pid, syscall.SIGKILL) // the rest of its group
	<-p.done
	return p.log.Close()
}

// retry is the pause before the next check of a server that is not ready.
const retry = 50 * time.Millisecond

// Server is a program that runs in its Place.
type Server struct {
	Program
	Place
	*Process
	Path    string // of the program's file, absolute
	Release string // three numbers, "" for Meridian

	// Relay is a second node that relays requests to this one. It may be nil.
	Relay *Server
}

// StartRelay starts the server's program once more, as its Relay. The server stops it.
func (s *Server) StartRelay(at Place, core int, args ...string) (err error) {
	if err := os.MkdirAll(at.Dir, 0o755); err != nil {
		return err
	}
	relay := &Server{Program: s.Program, Place: at, Path: s.Path}
	relay.Name += "-relay"
	if relay.Process, err = Start(append([]string{s.Path}, args...), at.Dir, at.logPath(), core); err != nil {
		return err
	}
	s.Relay = relay
	fmt.Fprintf(os.Stderr, "%s: process %d relays at %s\n", s.Name, relay.PID(), at.Addr)
	return nil
}

// Stop ends the server and its relay.
func (s *Server) Stop() (err error) {
	if s.Relay != nil {
		err = s.Relay.Stop()
	}
	return errors.Join(err, s.Process.Stop())
}

// route returns the nodes that an exchange passes through, in that order.
func (s *Server) route(x Exchange) []*Server {
	if x.Relayed {
		return []*Server{s.Relay, s}
	}
	return []*Server{s}
}

// Launch starts a program in a folder of its own under root and waits until
// ready succeeds. prepare writes its configuration and returns its arguments,
// the first of which is replaced by the program's path. The result is nil if
// the program is not chosen or not installed; otherwise the caller stops it.
func (s *Settings) Launch(p Program, root string, prepare func(Place) (argv []string, err error), ready func(*Server) error) (*Server, error) {
	if !Chosen(s.Only, p.Name) {
		return nil, nil
	}
	path := p.Locate(s.Meridian)
	if path == "" {
		fmt.Fprintf(os.Stderr, "%s: no program %s here, left out\n", p.Name, strings.TrimSpace(p.File+" "+p.Module))
		return nil, nil
	}
	out := &Server{Program: p, Path: path, Release: p.release(path)}
	var err error
	if out.Place, err = newPlace(root, p.Name); err != nil {
		return nil, err
	}
	argv, err := prepare(out.Place)
	if err != nil {
		return nil, fmt.Errorf("preparing %s: %w", p.Name, err)
	}
	argv[0] = path
	if out.Process, err = Start(argv, out.Dir, out.logPath(), s.ServerCPU); err != nil {
		return nil, err
	}
	if err := ready(out); err != nil {
		return nil, errors.Join(err, out.Stop())
	}
	if err := bindThreads(out.PID(), s.ServerCPU); err != nil {
		return nil, errors.Join(err, out.Stop())
	}
	fmt.Fprintf(os.Stderr, "%s: process %d answers at %s\n", out.Title(), out.PID(), out.Addr)
	return out, nil
}

// Title returns the server's name, with its release if that is known.
func (s *Server) Title() string { return strings.TrimSpace(s.Name + " " + s.Release) }

// Await calls try until it succeeds, the time is over or the server has ended.
// what describes the expected result in the error.
func (s *Server) Await(within time.Duration, what string, try func() error) error {
	err := errors.New("it ended at once")
	for deadline := time.Now().Add(within); time.Now().Before(deadline) && !s.Ended(); time.Sleep(retry) {
		if err = try(); err == nil {
			return nil
		}
	}
	return fmt.Errorf("waiting for %s to %s: %w; its log ends:\n%s", s.Name, what, err, s.logTail())
}

// Charge calls work and returns the CPU time that the server used meanwhile,
// and its memory afterwards.
func (s *Server) Charge(work func() error) (Usage, error) {
	if s.Ended() {
		return Usage{}, fmt.Errorf("%s has ended; its log ends:\n%s", s.Name, s.logTail())
	}
	before, err := s.Usage()
	if err != nil {
		return Usage{}, err
	}
	if err := work(); err != nil {
		return Usage{}, err
	}
	after, err := s.Usage()
	return Usage{CPU: after.CPU - before.CPU, Memory: after.Memory}, err
}

// Usage is the CPU time and memory that a program and its children have used
// since they started.
type Usage struct {
	CPU    time.Duration // user and system, all threads, including those that have ended
	Memory uint64        // anonymous memory in bytes
}

// Usage reads the CPU clocks and the memory of the process and its descendants.
func (p *Process) Usage() (Usage, error) {
	var u Usage
	pids, err := family(p.cmd.Process.Pid)
	if err != nil {
		return u, err
	}
	for _, pid := range pids {
		cpu, err := cpuTime(pid)
		if err != nil {
			return u, fmt.Errorf("reading the cpu time of process %d: %w", pid, err)
		}
		u.CPU += cpu
		u.Memory += anonymousMemory(pid)
	}
	return u, nil
}

// cpuTime returns the sum of utime and stime in /proc/PID/stat, but in
// nanoseconds instead of ticks of 10 ms. It reads the CPU clock of the process,
// whose id is computed as in clock_getcpuclockid(3).
func cpuTime(pid int) (time.Duration, error) {
	const scheduled = 2
	var t unix.Timespec
	if err := unix.ClockGettime(int32(^pid<<3|scheduled), &t); err != nil {
		return 0, err
	}
	return time.Duration(t.Nano()), nil
}

// parentOf parses the fourth field of a line of /proc/PID/stat; the second one
// is a name in brackets that may contain anything (proc(5)).
func parentOf(line string) (int, error) {
	fields := strings.Fields(line[strings.LastIndexByte(line, ')')+1:])
	if len(fields) < 2 {
		return 0, fmt.Errorf("reading process stat %q: too few fields", line)
	}
	return strconv.Atoi(fields[1])
}

// family returns the ids of a process and its descendants.
func family(root int) ([]int, error) {
	entries, err := os.ReadDir("/proc")
	if err != nil {
		return nil, err
	}
	children := map[int][]int{}
	for _, e := range entries {
		pid, err := strconv.Atoi(e.Name())
		if err != nil {
			continue
		}
		line, _ := os.ReadFile("/proc/" + e.Name() + "/stat") // the process may have ended meanwhile
		if parent, err := parentOf(string(line)); err == nil {
			children[parent] = append(children[parent], pid)
		}
	}
	all := []int{root}
	for i := 0; i < len(all); i++ {
		all = append(all, children[all[i]]...)
	}
	return all, nil
}

// anonymousMemory returns the resident anonymous memory of a process, or 0 if the
// system does not report it. For a single process this equals RssAnon. Pages that
// forked workers share are divided among them, so that a sum counts them once.
func anonymousMemory(pid int) uint64 {
	data, _ := os.ReadFile(fmt.Sprintf("/proc/%d/smaps_rollup", pid))
	for line := range strings.Lines(string(data)) {
		if f := strings.Fields(line); len(f) == 3 && f[0] == "Pss_Anon:" {
			kb, _ := strconv.ParseUint(f[1], 10, 64)
			return kb << 10
		}
	}
	return 0
}

// Program is a program that can be measured.
type Program struct {
	Name    string
	File    string   // looked for in PATH and /usr/sbin; empty: the meridian binary
	Self    bool     // the running program itself
	Version []string // arguments that print the version; none: Meridian, built from this tree
	Module  string   // path of a file without which the program cannot do what is measured; empty: none

	NoDatagrams bool // it has no UDP
	Metrics     bool // it serves the metrics of the Go runtime at Place.MetricsAddr
}

// Locate returns the path of a program, "" if it is not installed; Debian keeps
// servers in /usr/sbin. meridian is the path of the meridian binary.
func (p Program) Locate(meridian string) string {
	if _, err := os.Stat(p.Module); p.Module != "" && err != nil {
		return ""
	}
	candidates := []string{p.File, filepath.Join("/usr/sbin", p.File)}
	switch {
	case p.Self:
		candidates = []string{"/proc/self/exe"}
	case p.File == "":
		candidates = []string{meridian}
	}
	for _, c := range candidates {
		path, err := exec.LookPath(c)
		if err != nil {
			continue
		}
		if path, err = filepath.EvalSymlinks(path); err != nil {
			continue
		}
		if path, err = filepath.Abs(path); err == nil {
			return path
		}
	}
	return ""
}

// release returns the version of three numbers that a program prints.
func (p Program) release(path string) string {
	if len(p.Version) == 0 {
		return ""
	}
	out, _ := exec.Command(path, p.Version...).CombinedOutput() // some exit with 1
	return regexp.MustCompile(`\d+\.\d+\.\d+`).FindString(string(out))
}

// Place is where a server runs.
type Place struct {
	Dir     string         // its working folder, absolute
	Addr    netip.AddrPort // address on which it listens
	TLSAddr netip.AddrPort // address on which it listens for TLS, if the benchmark uses TLS

	MetricsAddr netip.AddrPort // see Program.Metrics
}

// newPlace creates a folder under root and finds free addresses.
func newPlace(root, name string) (Place, error) {
	p := Place{Dir: filepath.Join(root, name)}
	err := os.MkdirAll(p.Dir, 0o755)
	if err != nil {
		return p, err
	}
	addrs, err := FreeAddrs(3)
	if err == nil {
		p.Addr, p.TLSAddr, p.MetricsAddr = addrs[0], addrs[1], addrs[2]
	}
	return p, err
}

// FreeAddrs returns n different results of FreeAddr, none of which is reserved.
func FreeAddrs(n int, reserved ...netip.AddrPort) (out []netip.AddrPort, err error) {
	for len(out) < n {
		addr, err := FreeAddr()
		if err != nil {
			return nil, err
		}
		if !slices.Contains(out, addr) && !slices.Contains(reserved, addr) {
			out = append(out, addr)
		}
	}
	return out, nil
}

// addrFor returns the address that an exchange connects to.
func (s *Server) addrFor(x Exchange) netip.AddrPort {
	first := s.route(x)[0]
	if x.TLS {
		return first.TLSAddr
	}
	return first.Addr
}

// Write writes a file into the folder, and creates the parent folders of the
// file.
func (p Place) Write(name, text string) error {
	path := filepath.Join(p.Dir, name)
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		return err
	}
	return os.WriteFile(path, []byte(text), 0o644)
}

func (p Place) logPath() string { return filepath.Join(p.Dir, "log") }

// logTail returns the last 2,000 octets of the server's log.
func (p Place) logTail() string {
	data, _ := os.ReadFile(p.logPath())
	return string(data[max(0, len(data)-2000):])
}

// FreeAddr's ports are below those that the kernel gives out by itself, which another
// program could get before the server binds them.
const firstPort, portCount = 25000, 7768

// FreeAddr returns a loopback address with a port that is free for UDP and TCP.
func FreeAddr() (netip.AddrPort, error) {
	for range 32 {
		port := firstPort + rand.IntN(portCount) //nolint:gosec // no secret
		l, err := net.Listen("tcp4", fmt.Sprint("127.0.0.1:", port))
		if err != nil {
			continue
		}
		addr := l.Addr().(*net.TCPAddr).AddrPort()
		u, err := net.ListenUDP("udp4", net.UDPAddrFromAddrPort(addr))
		_ = l.Close()
		if err == nil {
			return addr, u.Close()
		}
	}
	return netip.AddrPort{}, errors.New("finding a free port: none in 32 attempts")
}

// InFolder calls work with a temporary folder, in a thread that is reserved for
// it: a child process ends with the thread that started it.
func InFolder(work func(root string) error) (err error) {
	runtime.LockOSThread()
	root, err := os.MkdirTemp("", "meridian-bench-")
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(root)) }()
	return work(root)
}

// startOn calls f in a thread that is bound to a core, because a child inherits
// the binding. The caller has locked the thread (runtime.LockOSThread), which
// also keeps the child's parent alive.
func startOn(core int, f func() error) error {
	if core < 0 {
		return f()
	}
	var before unix.CPUSet
	if err := unix.SchedGetaffinity(0, &before); err != nil {
		return err
	}
	if err := Bind(core); err != nil {
		return err
	}
	return errors.Join(f(), unix.SchedSetaffinity(0, &before))
}

// bindThreads moves all threads of a process to a core. Knot binds its workers to cores of its own
// choice, and would otherwise share one with the load generator.
func bindThreads(pid, core int) error {
	if core < 0 {
		return nil
	}
	var set unix.CPUSet
	set.Set(core)
	threads, err := os.ReadDir(fmt.Sprintf("/proc/%d/task", pid))
	for _, thread := range threads {
		id, _ := strconv.Atoi(thread.Name()) // all names are numbers
		if err := unix.SchedSetaffinity(id, &set); err != nil && !errors.Is(err, unix.ESRCH) {
			return fmt.Errorf("binding thread %d to core %d: %w", id, core, err)
		}
	}
	return err
}

// Bind binds the calling thread to a core; core < 0: to none.
func Bind(core int) error {
	if core < 0 {
		return nil
	}
	runtime.LockOSThread()
	var set unix.CPUSet
	set.Set(core)
	if err := unix.SchedSetaffinity(0, &set); err != nil {
		return fmt.Errorf("binding to core %d: %w", core, err)
	}
	return nil
}
