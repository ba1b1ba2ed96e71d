package packaging

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"
)

// composeService is a service as `docker compose config` prints it.
type composeService struct {
	Build       any
	User        string
	Command     []string
	Environment map[string]string
	ReadOnly    bool     `json:"read_only"`
	CapDrop     []string `json:"cap_drop"`
	SecurityOpt []string `json:"security_opt"`
	Sysctls     map[string]string
	Tmpfs       []string
	NetworkMode string `json:"network_mode"`
	Networks    map[string]struct {
		Address string `json:"ipv4_address"`
	}
	Volumes []struct {
		Type, Source, Target string
		ReadOnly             bool `json:"read_only"`
	}
	Ports []struct {
		HostIP    string `json:"host_ip"`
		Published string
		Target    int
	}
}

// composeProject runs the services of compose.yaml as processes, each with its own network
// and root directory. Programs other than meridian come from this machine, not from images.
type composeProject struct {
	t        *testing.T
	binary   string
	dir      string
	Services map[string]composeService
}

func newComposeProject(t *testing.T) *composeProject {
	t.Helper()
	need(t, "ip", "unshare", "chroot", "haproxy", "curl", "dig")
	p := &composeProject{t: t, dir: folder(t)}
	if err := json.Unmarshal(composeConfig(t), p); err != nil {
		t.Fatal(err)
	}
	p.binary = build(t)
	p.addNetwork("host")
	p.ip("host", "link add br0 up type bridge", "address add 172.30.0.1/24 dev br0")
	for i, name := range slices.Sorted(maps.Keys(p.Services)) {
		p.addNetwork(name)
		for _, n := range p.Services[name].Networks {
			p.ip("host", fmt.Sprintf("link add veth%d up master br0 type veth peer name eth0 netns %s", i, p.network(name)))
			p.ip(name, "link set eth0 up", "address add "+n.Address+"/24 dev eth0")
		}
	}
	return p
}

func composeConfig(t *testing.T) []byte {
	t.Helper()
	for _, compose := range [][]string{{"docker", "compose"}, {"docker-compose"}} {
		version, _ := exec.CommandContext(t.Context(), compose[0], append(compose[1:], "version")...).Output()
		if strings.HasPrefix(string(version), "Docker Compose") { // version 1 spells it docker-compose
			config := run(t, compose[0], append(compose[1:], "-f", root+"/compose.yaml", "config", "--format", "json")...)
			return []byte(strings.ReplaceAll(config, "$$", "$"))
		}
	}
	t.Skip("needs Docker Compose 2 or newer, which Debian 12 lacks: Docker's plugin, or docker-compose of conda-forge")
	return nil
}

func (p *composeProject) network(name string) string {
	if other, shared := strings.CutPrefix(p.Services[name].NetworkMode, "service:"); shared {
		name = other
	}
	return fmt.Sprintf("compose-%d-%s", os.Getpid(), name)
}

func (p *composeProject) addNetwork(name string) {
	if strings.HasPrefix(p.Services[name].NetworkMode, "service:") {
		return
	}
	run(p.t, "ip", "netns", "add", p.network(name))
	p.t.Cleanup(func() { exec.Command("ip", "netns", "delete", p.network(name)).Run() })
	p.ip(name, "link set lo up")
}

func (p *composeProject) ip(name string, commands ...string) {
	for _, c := range commands {
		run(p.t, "ip", append([]string{"-n", p.network(name)}, strings.Fields(c)...)...)
	}
}

// inside returns a command line that runs in the network of a service, or of "host".
func (p *composeProject) inside(name string, args ...string) []string {
	return append([]string{"ip", "netns", "exec", p.network(name)}, args...)
}

// published returns the address and port to which Docker would forward a port of the host.
func (p *composeProject) published(port string) (address, target string) {
	for _, s := range p.Services {
		for _, to := range s.Ports {
			if to.Published == port {
				return s.Networks["locations"].Address, fmt.Sprint(to.Target)
			}
		}
	}
	p.t.Fatalf("port %s is not published", port)
	return "", ""
}

// containerRoot prepares a root directory in a private mount namespace.
const containerRoot = `
mount -t tmpfs -o mode=755 root "$ROOT"
cd "$ROOT"
bind() { mkdir -p ".$2"; mount --bind -o "$3" "$1" ".$2"; }
for d in /usr /bin /sbin /lib /lib64 /dev; do [ ! -d $d ] || bind $d $d ro; done
install -m 755 "$BINARY" meridian
`

func (p *composeProject) start(name string) *process {
	s, script := p.Services[name], containerRoot
	for key, value := range s.Sysctls {
		script += fmt.Sprintf("echo %s >/proc/sys/%s\n", value, strings.ReplaceAll(key, ".", "/"))
	}
	for _, v := range s.Volumes {
		if v.Type == "volume" {
			v.Source = p.dir + "/" + v.Source
			run(p.t, "install", "-d", v.Source)
			if v.Target == "/var/lib/meridian" { // a volume gets the owner of the image's directory
				run(p.t, "chown", fmt.Sprint(user), v.Source)
			}
		}
		script += fmt.Sprintf("bind %q %q %s\n", v.Source, v.Target, map[bool]string{true: "ro", false: "rw"}[v.ReadOnly])
	}
	for _, mount := range s.Tmpfs {
		path, options, _ := strings.Cut(mount, ":")
		script += fmt.Sprintf("mkdir -p .%s; mount -t tmpfs -o %s tmpfs .%[1]s\n", path, options)
	}
	script += `mount -o remount,ro "$ROOT"; exec chroot --userspec="$0" --groups= . "$@"`
	env := []string{"ROOT=" + folder(p.t), "BINARY=" + p.binary}
	for key, value := range s.Environment {
		env = append(env, key+"="+value)
	}
	if s.Build != nil { // TestImage checks that this is the image's command
		s.Command = []string{"/meridian", "serve", "-c", "/etc/meridian/node.yaml"}
	}
	owner := cmp.Or(s.User, fmt.Sprintf("%d:%[1]d", user))
	return start(p.t, env, append(p.inside(name, "unshare", "--mount", "sh", "-ec", script, owner), s.Command...)...)
}
