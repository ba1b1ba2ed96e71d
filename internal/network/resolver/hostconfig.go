package resolver

import (
	"net/netip"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"meridian/internal/network/dnswire"
)

const (
	maxHostsFile     = 16 << 20 // maximum number of bytes read from the hosts file
	maxSearchDomains = 32       // as in Kubernetes
	maxNdots         = 15       // as in resolv.conf(5)
)

// hostConfig holds this machine's hosts file and search list, and reloads them when they
// change. It is safe for concurrent use.
// The search list applies even if Options.Servers replaces the servers of resolv.conf.
type hostConfig struct {
	mu         sync.Mutex
	resolvConf polledFile
	hostsFile  polledFile
	search     searchList
	hosts      map[dnswire.Name][]netip.Addr
}

// find returns the addresses of a name in the hosts file, and the current search list. If
// a file cannot be read, its last contents remain in use.
func (c *hostConfig) find(name dnswire.Name, now time.Time) ([]netip.Addr, searchList) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if text, changed, _ := c.resolvConf.poll(now); changed {
		hostname, _ := os.Hostname() // on error, there is no default search domain
		c.search = parseSearchList(text+environmentOverrides(), hostname)
	}
	if text, changed, _ := c.hostsFile.poll(now); changed {
		c.hosts = parseHosts(text)
	}
	return c.hosts[Absolute(name)], c.search
}

// environmentOverrides returns the variables LOCALDOMAIN and RES_OPTIONS as lines of
// resolv.conf.
func environmentOverrides() string {
	text := "\noptions " + os.Getenv("RES_OPTIONS")
	if domains, ok := os.LookupEnv("LOCALDOMAIN"); ok {
		text += "\nsearch " + domains
	}
	return text
}

// parseHosts parses hosts(5) text. It skips invalid addresses and names.
func parseHosts(text string) map[dnswire.Name][]netip.Addr {
	hosts := map[dnswire.Name][]netip.Addr{}
	for line := range strings.Lines(text) {
		line, _, _ = strings.Cut(line, "#")
		words := strings.Fields(line)
		if len(words) < 2 {
			continue
		}
		addr, err := netip.ParseAddr(words[0])
		if err != nil {
			continue
		}
		for _, word := range words[1:] {
			if name, err := dnswire.ParseHostName(word); err == nil && len(hosts[name]) < MaxAddrs {
				hosts[name] = append(hosts[name], addr.Unmap().WithZone(""))
			}
		}
	}
	return hosts
}

// searchList holds the settings of resolv.conf(5) that complete relative names.
type searchList struct {
	domains []dnswire.Name
	ndots   int // a name with at least this many dots is first tried without a search domain
}

// parseSearchList parses resolv.conf(5) text. The last search or domain line applies. If
// there is none, the domain of hostname is searched.
func parseSearchList(text, hostname string) searchList {
	s := searchList{ndots: 1}
	_, local, _ := strings.Cut(hostname, ".")
	domains := []string{local}
	for line := range strings.Lines(text) {
		if i := strings.IndexAny(line, "#;"); i >= 0 {
			line = line[:i]
		}
		switch words := strings.Fields(line); {
		case len(words) == 0:
		case words[0] == "search" || words[0] == "domain":
			domains = words[1:]
		case words[0] == "options":
			s.setOptions(words[1:])
		}
	}
	for _, word := range domains {
		domain, err := dnswire.ParseHostName(word)
		if err == nil && len(s.domains) < maxSearchDomains && !slices.Contains(s.domains, domain) {
			s.domains = append(s.domains, domain)
		}
	}
	return s
}

func (s *searchList) setOptions(options []string) {
	for _, option := range options {
		value, ok := strings.CutPrefix(option, "ndots:")
		if n, err := strconv.Atoi(value); ok && err == nil {
			s.ndots = min(max(n, 0), maxNdots)
		}
	}
}

// candidates returns the absolute names that name may stand for, in the order in which
// they are tried.
func (s searchList) candidates(name dnswire.Name) []dnswire.Name {
	asIs := Absolute(name)
	if name == asIs {
		return []dnswire.Name{asIs}
	}
	var names []dnswire.Name
	for _, domain := range s.domains {
		if full, err := dnswire.ParseName(string(asIs) + string(domain)); err == nil { // skip names that become too long
			names = append(names, full)
		}
	}
	if strings.Count(string(name), ".") >= s.ndots {
		return slices.Insert(names, 0, asIs)
	}
	return append(names, asIs)
}
