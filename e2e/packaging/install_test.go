package packaging

import (
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
)

// withoutPGO lets a release build use the build cache, which saves several minutes.
const withoutPGO = "PGO=off"

// TestInstallations installs from the checkout, from the .deb and from the
// archive, each into a folder of its own, and runs the demo from there. It also
// runs a node from the image archive.
func TestInstallations(t *testing.T) {
	need(t, "dpkg-deb", "ip", "tar", "zip", "make", "skopeo", "umoci", "dig", "chroot")
	dir := folder(t)
	dist, arch := filepath.Join(dir, "dist"), runtime.GOARCH
	run(t, "make", "-s", "-C", root, "package", withoutPGO,
		"PROVIDER_SYSTEMS=linux", "ARCHS="+arch, "VERSION="+version, "DIST="+dist)
	checked := run(t, "sh", "-c", "cd "+dist+" && sha256sum -c SHA256SUMS")
	if n := strings.Count(checked, ": OK"); n != 5 {
		t.Errorf("SHA256SUMS: got %s, want five files", checked)
	}
	run(t, "make", "-s", "-C", root, "install", "VERSION="+version, "DESTDIR="+dir+"/install", "PREFIX=/usr/local")
	deb, err := filepath.Glob(dist + "/*.deb")
	if err != nil || len(deb) != 1 {
		t.Fatalf("got %v, %v, want one .deb", deb, err)
	}
	run(t, "dpkg-deb", "-x", deb[0], dir+"/deb")
	run(t, "sh", "-c", fmt.Sprintf("mkdir %[1]s/tar && tar -xzf %[1]s/dist/*.tar.gz -C %[1]s/tar --strip-components=1", dir))
	for name, prefix := range map[string]string{"install": "/install/usr/local", "deb": "/deb/usr", "tar": "/tar"} {
		t.Run(name, func(t *testing.T) { installed(t, dir+prefix) })
	}
	t.Run("image", func(t *testing.T) {
		rootfs, config := unpackImage(t, dist, strings.TrimPrefix(version, "v"), arch)
		checkConfig(t, config)
		checkFiles(t, rootfs)
		checkSame(t, dir+"/tar/bin/meridian", rootfs+"/usr/bin/meridian")
		checkServes(t, rootfs, config)
	})
}

// installed checks the files under a prefix, and runs the demo from there.
func installed(t *testing.T, prefix string) {
	zsh := "zsh/site-functions/_meridian"
	if strings.HasSuffix(prefix, "/deb/usr") {
		zsh = "zsh/vendor-completions/_meridian"
	}
	for _, file := range []string{
		"lib/systemd/system/meridian.service", "lib/sysusers.d/meridian.conf", "share/man/man1/meridian.1", "share/man/man1/meridian-location-disable.1",
		"share/bash-completion/completions/meridian", "share/fish/vendor_completions.d/meridian.fish", "share/" + zsh, "share/doc/meridian/LICENSE",
		"lib/systemd/system/meridian-bgp.service", "share/meridian/bird/bird.conf", "share/doc/meridian/docs/operate/runbooks.md",
		"share/meridian/prometheus/metrics.md",
		"share/meridian/prometheus/meridian.rules.yml", "share/meridian/grafana/meridian.json", "share/meridian/helm/meridian/templates/core.yaml",
	} {
		if info, err := os.Stat(filepath.Join(prefix, file)); err != nil || info.Size() == 0 || info.Mode().Perm() != 0o644 {
			t.Errorf("%s: got %v, %v, want a file that all can read", file, info, err)
		}
	}
	if got := run(t, prefix+"/bin/meridian", "version"); !strings.Contains(got, version) {
		t.Errorf("version: got %s, want %s", got, version)
	}
	p := start(t, []string{"XDG_RUNTIME_DIR=" + folder(t)}, append(namespace(t), prefix+"/bin/meridian", "demo")...)
	eventually(t, anything, "nsenter", "-n", "-t", fmt.Sprint(p.Process.Pid), prefix+"/bin/meridian", "--server", "127.0.1.1:8053,127.0.0.1:8053", "status", "--ready")
	if err := p.terminate(t); err != nil {
		t.Errorf("ending the demo: %v", err)
	}
}

// TestDocumentedInstallation runs configs/examples/node.yaml and configs/examples/service.yaml from
// /etc/meridian of an installation, as the user of the unit and with the folders
// that the unit makes.
func TestDocumentedInstallation(t *testing.T) {
	need(t, "ip", "dig", "chroot", "make")
	dir, inside := folder(t), namespace(t)
	run(t, "make", "-s", "-C", root, "install", "VERSION="+version, "DESTDIR="+dir, "PREFIX=/usr")
	run(t, "install", "-d", "-m", "0755", dir+"/etc/meridian", dir+"/tmp")
	run(t, "cp", root+"/configs/examples/node.yaml", root+"/configs/examples/service.yaml", dir+"/etc/meridian")
	run(t, "install", "-d", "-m", "0750", "-o", fmt.Sprint(user), dir+"/run/meridian", dir+"/var/lib/meridian")
	script := fmt.Sprintf("echo 53 > /proc/sys/net/ipv4/ip_unprivileged_port_start; exec chroot --userspec=%[1]d:%[1]d %[2]s /usr/bin/meridian serve -c /etc/meridian/node.yaml", user, dir)
	start(t, nil, append(append([]string{}, inside...), "sh", "-ec", script)...)
	eventually(t, anything, dir+"/usr/bin/meridian", "--server", "unix://"+dir+"/run/meridian/admin.sock", "status", "--ready")
	answered := func(out string) bool { return strings.TrimSpace(out) == "198.51.100.20" }
	eventually(t, answered, append(append([]string{}, inside...), "dig", "+short", "+tries=1", "+time=1", "@127.0.0.1", "shop.gtm.example.com")...)
}
