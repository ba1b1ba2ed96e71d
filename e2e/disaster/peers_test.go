//go:build linux

package disaster

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"text/template"

	"meridian/internal/testing/hosttest"
)

// peerSite is a region in the templates of testdata/peers.
type peerSite struct {
	Name, Address, Backend, Clients string
	Workers                         int
}

// startPeers runs gdnsd and a proxy in place of every node, with the certificate of init.
func startPeers(t *testing.T, s setup, proxy contender) *cluster {
	c := prepareCluster(t, s)
	templates := template.Must(template.ParseGlob("testdata/peers/*"))
	var sites []peerSite
	for i, r := range c.regions {
		// For an application without a limit, maxconn only has to be above the normal load.
		sites = append(sites, peerSite{r.name, r.nodes[0].address, r.backend.String(), r.clientRange().String(), cmp.Or(c.workers(i), 50)})
	}
	for i, n := range c.nodes {
		dir, backups := c.dirOf(n), slices.Delete(slices.Clone(sites), i, i+1)
		slices.SortStableFunc(backups, func(a, b peerSite) int { return b.Workers - a.Workers })
		render := func(name string) string {
			var text strings.Builder
			if err := templates.ExecuteTemplate(&text, name, map[string]any{
				"Dir": dir, "Self": sites[i], "Sites": sites, "Backups": backups, "TTL": c.ttl.Seconds(),
				"Retry": proxy == haproxyWithRetries,
			}); err != nil {
				t.Fatal(err)
			}
			return text.String()
		}
		if err := os.Mkdir(filepath.Join(dir, "zones"), 0o755); err != nil {
			t.Fatal(err)
		}
		hosttest.Write(t, dir, "haproxy.cfg", render("haproxy.cfg"), "config", render("gdnsd.conf"), "zones/gtm.example.com", render("zone"),
			"site.pem", hosttest.Read(t, dir+"/generated.crt")+hosttest.Read(t, dir+"/generated.key"), "ca.crt", hosttest.Read(t, c.dir+"/conf/ca.crt"))
		hosttest.Write(t, dir, "nginx.conf", render("nginx.conf"))
		hosttest.Run(t, n.machine.Command("gdnsd", "-c", dir, "checkconf")...)
	}
	for _, n := range c.nodes {
		command, checkFlag := []string{"haproxy", "-db", "-f", c.dirOf(n) + "/haproxy.cfg"}, "-c"
		if proxy == nginx {
			command, checkFlag = []string{"nginx", "-e", "stderr", "-c", c.dirOf(n) + "/nginx.conf"}, "-t"
		}
		hosttest.Run(t, append(n.machine.Command(command...), checkFlag)...)
		startPeer(t, n, command...)
		// If gdnsd's first check failed, it would withdraw the region for 30 s.
		hosttest.Eventually(t, startTime, "starting "+command[0], func() (bool, string) {
			conn, err := c.dial(t.Context(), "tcp", n.region.client, n.address+":80")
			return err == nil && conn.Close() == nil, fmt.Sprint(err)
		})
	}
	for _, n := range c.nodes {
		startPeer(t, n, "gdnsd", "-c", c.dirOf(n), "start")
	}
	return c
}

func startPeer(t *testing.T, n *node, command ...string) {
	p := hosttest.Start(t, nil, n.machine.Command(command...)...)
	t.Cleanup(func() {
		if !p.Alive() {
			t.Errorf("%s on %s exited: %v", command[0], n.address, p.Err)
		}
	})
}
