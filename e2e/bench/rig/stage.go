//go:build linux

package rig

import (
	"errors"
	"flag"
	"fmt"
	"net/netip"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
)

// Setup is the input for configuring a proxy.
type Setup struct {
	Place
	Backends []netip.AddrPort
}

// Proxy is a program that forwards to backends.
type Proxy struct {
	Program
	Prepare func(Setup) (argv []string, err error) // see Launch
}

// Control returns the proxy that this program is in its role control.
func Control() Proxy {
	return Proxy{Name: control, Self: true, Prepare: func(s Setup) ([]string, error) {
		return append([]string{""}, Role{Name: control, Listen: s.Addr.String(), To: joined(s.Backends)}.args()...), nil
	}}
}

// Stage holds the backends and all proxies in front of them.
type Stage struct {
	Backends []netip.AddrPort
	Servers  []*Server
	settings *Settings
	root     string
	behind   *Process
}

// NewStage starts this program in its role backend, on the core of the load
// generator. The caller stops the stage.
func (s *Settings) NewStage(root string, backends int) (*Stage, error) {
	if err := moreFiles(); err != nil {
		return nil, err
	}
	addrs, err := FreeAddrs(backends)
	if err != nil {
		return nil, err
	}
	out := &Stage{Backends: addrs, settings: s, root: root}
	argv := append([]string{"/proc/self/exe"}, Role{Name: backend, Listen: joined(out.Backends)}.args()...)
	out.behind, err = Start(argv, root, filepath.Join(root, "backends.log"), s.ClientCPU)
	return out, err
}

// Launch starts every chosen proxy that is installed on this machine.
func (s *Stage) Launch(all []Proxy, ready func(*Server) error) error {
	for _, p := range all {
		prepare := func(at Place) ([]string, error) { return p.Prepare(Setup{at, s.Backends}) }
		one, err := s.settings.Launch(p.Program, s.root, prepare, ready)
		if err != nil {
			return err
		}
		if one != nil {
			s.Servers = append(s.Servers, one)
		}
	}
	if len(s.Servers) == 0 {
		return errors.New("no server to measure")
	}
	return nil
}

// Stop ends all processes.
func (s *Stage) Stop() error {
	var errs []error
	for _, one := range s.Servers {
		errs = append(errs, one.Stop())
	}
	return errors.Join(append(errs, s.behind.Stop())...)
}

// moreFiles raises the limit of open files as far as possible, for this process
// and its children.
func moreFiles() error {
	var limit syscall.Rlimit
	if err := syscall.Getrlimit(syscall.RLIMIT_NOFILE, &limit); err != nil {
		return err
	}
	limit.Cur = limit.Max
	return syscall.Setrlimit(syscall.RLIMIT_NOFILE, &limit)
}

const (
	backend = "backend"
	control = "control"
)

// Role is what the program does instead of measuring, if Name is not empty.
type Role struct {
	Name   string
	Listen string // addresses, separated by commas
	To     string // backends, separated by commas
}

// Register defines the flags of a role.
func (r *Role) Register(flags *flag.FlagSet) {
	flags.StringVar(&r.Name, "role", "", "be backend or control, and measure nothing")
	flags.StringVar(&r.Listen, "listen", "", "addresses of the role, separated by commas")
	flags.StringVar(&r.To, "to", "", "backends of the role control, separated by commas")
}

func (r Role) args() []string { return []string{"-role", r.Name, "-listen", r.Listen, "-to", r.To} }

// Validate checks the name.
func (r Role) Validate() error {
	if !slices.Contains([]string{"", backend, control}, r.Name) {
		return fmt.Errorf("role %q: want backend or control", r.Name)
	}
	return nil
}

// Play calls asBackend for each address, or asControl with its backends, until
// one of them returns.
func (r Role) Play(asBackend func(netip.AddrPort) error, asControl func(at netip.AddrPort, to []netip.AddrPort) error) error {
	at, err := loopback(r.Listen)
	if err != nil {
		return fmt.Errorf("listen %w", err)
	}
	if r.Name == control {
		to, err := loopback(r.To)
		if err != nil {
			return fmt.Errorf("to %w", err)
		}
		return asControl(at[0], to)
	}
	errs := make(chan error, len(at))
	for _, addr := range at {
		go func() { errs <- asBackend(addr) }()
	}
	return <-errs
}

func joined(addrs []netip.AddrPort) string {
	var out []string
	for _, a := range addrs {
		out = append(out, a.String())
	}
	return strings.Join(out, ",")
}

func loopback(list string) ([]netip.AddrPort, error) {
	var out []netip.AddrPort
	for text := range strings.SplitSeq(list, ",") {
		addr, err := netip.ParseAddrPort(text)
		if err != nil || !addr.Addr().IsLoopback() {
			return nil, fmt.Errorf("%q: want a loopback address with a port", text)
		}
		out = append(out, addr)
	}
	return out, nil
}
