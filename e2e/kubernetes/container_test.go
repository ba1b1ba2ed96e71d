//go:build linux

package kubernetes

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"

	"golang.org/x/sys/unix"
)

// image is a container image that holds only one statically linked program.
type image struct {
	program    string // path on the host
	entrypoint string // path in the container
}

// path returns a path in the pod's directory on the host.
func (p *pod) path(names ...string) string {
	return filepath.Join(p.region.api.path(p.Metadata.UID), filepath.Join(names...))
}

func (p *pod) createSandbox(ctx context.Context) (err error) {
	if p.image.program == "" {
		return fmt.Errorf("unknown image %q", p.Image)
	}
	if p.sandbox, err = newSandbox(ctx); err != nil {
		return err
	}
	return cmp.Or(
		p.setEnvironment(),
		p.region.node.ip("link add name pod%d up master pods type veth peer name eth0 netns %[1]d", p.sandbox.thread),
		p.sandbox.ip("link set lo up; link set eth0 up; address add %s/24 dev eth0; route add default via %s", p.Status.PodIP, nodeIP),
		p.sandbox.do(p.configureKernel),
		p.sandbox.do(p.mountRoot),
	)
}

func (p *pod) setEnvironment() (err error) {
	p.environ = []string{"HOME=/", "HOSTNAME=" + p.Metadata.Name, "KUBERNETES_SERVICE_HOST=" + apiHost, "KUBERNETES_SERVICE_PORT=" + apiPort}
	for _, v := range p.Env {
		if v.ValueFrom != nil {
			if v.Value, err = p.field(v.ValueFrom.FieldRef); err != nil {
				return err
			}
		}
		p.environ = append(p.environ, v.Name+"="+v.Value)
	}
	return nil
}

// field returns a value of the downward API.
func (p *pod) field(ref fieldRef) (string, error) {
	switch ref.FieldPath {
	case "metadata.name":
		return p.Metadata.Name, nil
	case "metadata.namespace":
		return p.Metadata.Namespace, nil
	case "status.podIP":
		return p.Status.PodIP, nil
	}
	return "", fmt.Errorf("unsupported fieldPath %q", ref.FieldPath)
}

// configureKernel must run in the sandbox. It always forbids privilege escalation, as the
// restricted level does.
func (p *pod) configureKernel() error {
	for _, s := range p.Spec.SecurityContext.Sysctls {
		if err := sysctl(s.Name, s.Value); err != nil {
			return err
		}
	}
	return cmp.Or(unix.Sethostname([]byte(p.Metadata.Name)), unix.Prctl(unix.PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0))
}

// mountRoot builds the container's file system. It must run in the sandbox.
func (p *pod) mountRoot() error {
	resolvConf := fmt.Sprintf("nameserver %s\nsearch %s.svc.cluster.local svc.cluster.local cluster.local\noptions ndots:5\n", nodeIP, p.Metadata.Namespace)
	volumes, err := p.createVolumes()
	if err := cmp.Or(err,
		writeFile(p.path("root/etc/resolv.conf"), resolvConf),
		writeFile(p.path("root/etc/hosts"), "127.0.0.1 localhost\n"+p.Status.PodIP+" "+p.Metadata.Name+"\n"),
		bindMount(p.image.program, p.path("root", p.image.entrypoint), true),
		bindMount("/dev/null", p.path("root/dev/null"), false),
		bindMount("/proc", p.path("root/proc"), true),
	); err != nil {
		return err
	}
	for _, m := range p.VolumeMounts {
		if err := bindMount(filepath.Join(volumes[m.Name], m.SubPath), p.path("root", m.MountPath), m.ReadOnly); err != nil {
			return fmt.Errorf("mounting volume %s: %w", m.Name, err)
		}
	}
	return bindMount(p.path("root"), p.path("root"), p.SecurityContext.ReadOnlyRootFilesystem)
}

func writeFile(path, text string) error {
	return cmp.Or(os.MkdirAll(filepath.Dir(path), 0o755), os.WriteFile(path, []byte(text), 0o644))
}

func bindMount(source, target string, readOnly bool) error {
	info, err := os.Stat(source)
	if err != nil {
		return err
	}
	if info.IsDir() {
		err = os.MkdirAll(target, 0o755)
	} else {
		err = writeFile(target, "")
	}
	if err = cmp.Or(err, unix.Mount(source, target, "", unix.MS_BIND|unix.MS_REC, "")); err != nil || !readOnly {
		return err
	}
	return unix.Mount("", target, "", unix.MS_BIND|unix.MS_REMOUNT|unix.MS_RDONLY, "")
}

// command returns a command that runs as the pod's user, without capabilities. It must be
// started in the sandbox.
func (p *pod) command(ctx context.Context, args []string) *exec.Cmd {
	security := p.Spec.SecurityContext
	user := &syscall.Credential{Uid: security.RunAsUser, Gid: security.RunAsGroup}
	if security.FSGroup != 0 {
		user.Groups = []uint32{security.FSGroup}
	}
	cmd := exec.CommandContext(ctx, args[0], args[1:]...)
	cmd.Dir, cmd.Env = "/", p.environ
	cmd.SysProcAttr = &syscall.SysProcAttr{Chroot: p.path("root"), Credential: user}
	return cmd
}

// exec runs a command in the container, like `kubectl exec`.
func (p *pod) exec(ctx context.Context, args ...string) (string, error) {
	return p.execWithInput(ctx, "", args...)
}

func (p *pod) execWithInput(ctx context.Context, input string, args ...string) (string, error) {
	var stdout, stderr strings.Builder
	cmd := p.command(ctx, args)
	cmd.Stdin, cmd.Stdout, cmd.Stderr = strings.NewReader(input), &stdout, &stderr
	if err := cmp.Or(p.sandbox.do(cmd.Start), cmd.Wait()); err != nil {
		return "", fmt.Errorf("%s in pod %s: %w\n%s%s", cmd, p, err, &stdout, &stderr)
	}
	return stdout.String(), nil
}
