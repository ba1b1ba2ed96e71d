package setup

import (
	"errors"
	"fmt"
	"net"
	"net/netip"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// maxKubernetesLocationID leaves room for a pod's name in a node name, which is one DNS
// label.
const maxKubernetesLocationID = 29

// containerImage is an image reference, split as in the chart's values.
type containerImage struct{ Repository, Tag, Digest string }

func (s *Installation) setImage(text string) error {
	pattern := regexp.MustCompile(`^((?:[A-Za-z0-9.-]+(?::\d+)?/)?[a-z0-9][a-z0-9._/-]*)(?::(\w[\w.-]{0,127}))?(?:@(sha256:[0-9a-f]{64}))?$`)
	parts := pattern.FindStringSubmatch(text)
	if parts == nil || parts[2]+parts[3] == "" {
		return fmt.Errorf("image %q must have the form REPOSITORY:TAG or REPOSITORY@sha256:DIGEST", text)
	}
	s.Image = containerImage{Repository: parts[1], Tag: parts[2], Digest: parts[3]}
	return nil
}

// parseKubernetesFlags checks the flags that depend on --kubernetes.
func (c *Init) parseKubernetesFlags() error {
	switch {
	case !c.Kubernetes && (c.HasFlag("image") || c.HasFlag("cluster-address")):
		return errors.New("--image and --cluster-address require --kubernetes")
	case !c.Kubernetes:
		return nil
	case c.Local:
		return errors.New("--local cannot be used with --kubernetes")
	case c.Dashboard == dashboardHTTPS:
		return errors.New("--dashboard https cannot be used with --kubernetes; set admin.tlsSecret in the values files instead")
	}
	if !c.HasFlag("plan-source") {
		c.PlanSource = "api"
	}
	if c.HasFlag("image") {
		return c.setImage(c.ImageFlag)
	}
	return nil
}

// addClusterAddress sets the address of a location's cluster load balancer.
func (s *Installation) addClusterAddress(at *site, text string) error {
	host, port, err := net.SplitHostPort(text)
	if err != nil {
		host, port = text, strconv.Itoa(s.Ports().Gossip)
	}
	_, notIP := hostAddr(host)
	isName := regexp.MustCompile(`^([A-Za-z0-9-]+\.)*[A-Za-z][A-Za-z0-9-]*\.?$`).MatchString(host)
	number, err := strconv.ParseUint(port, 10, 16)
	if err != nil || number == 0 || notIP != nil && !isName {
		return fmt.Errorf("%q must be an IP address or a host name, with an optional port", text)
	}
	// A trailing dot is kept, because it makes a pod skip its DNS search list.
	address := net.JoinHostPort(strings.ToLower(host), strconv.FormatUint(number, 10))
	if slices.ContainsFunc(s.Sites, func(other *site) bool { return other != at && withoutDot(other.ClusterAddress) == withoutDot(address) }) {
		return fmt.Errorf("another location already has the cluster address %s", address)
	}
	at.ClusterAddress = address
	return nil
}

// withoutDot removes the trailing dot from the host of a HOST:PORT address.
func withoutDot(address string) string { return strings.Replace(address, ".:", ":", 1) }

func (at *site) clusterHost() string {
	host, _, _ := net.SplitHostPort(withoutDot(at.ClusterAddress)) // empty if there is no address
	return host
}

// ClusterIP returns the IP address of the cluster load balancer, or an empty string if
// it is not known.
func (at *site) ClusterIP() string {
	if host := at.clusterHost(); isAddr(host) {
		return host
	}
	return ""
}

func (s *Installation) needsClusterAddress(at *site) bool {
	return s.Kubernetes && len(s.Machines) > 1 && at.Nodes > 0 && at.ClusterAddress == ""
}

// missingKubernetes lists the flags that --kubernetes requires and that are not set.
func (s *Installation) missingKubernetes() (flags []string) {
	if s.Kubernetes && s.Image.Repository == "" {
		flags = append(flags, "--image")
	}
	for _, at := range s.Sites {
		if s.needsClusterAddress(at) {
			flags = append(flags, fmt.Sprintf("--cluster-address for %q", at.Name))
		}
	}
	return flags
}

// checkKubernetes rejects settings that would fail only after the chart is installed.
func (s *Installation) checkKubernetes() error {
	if !s.Kubernetes {
		return nil
	}
	for _, at := range s.Sites {
		switch {
		case len(at.ID) > maxKubernetesLocationID:
			return fmt.Errorf("location %q: the name must have at most %d letters and digits", at.Name, maxKubernetesLocationID)
		case at.ClusterAddress != "" && at.Nodes == 0:
			return fmt.Errorf("location %q has a --cluster-address but no --node", at.Name)
		case slices.ContainsFunc(s.Machines, func(m machine) bool { return m.Site != at.Name && m.Public.String() == at.clusterHost() }):
			return fmt.Errorf("cluster address %s of location %q is the --node address of another location", at.clusterHost(), at.Name)
		case strings.HasSuffix("."+at.clusterHost(), "."+strings.ToLower(s.Zone)):
			return fmt.Errorf("cluster address %s must be outside the zone %s, because nodes need it before they can serve that zone", at.ClusterAddress, s.Zone)
		}
	}
	if !s.Gateways && s.HasServices() {
		return errors.New("clients cannot connect to a Service's internal name; use gateways (--backend), or give its public address")
	}
	for _, text := range s.References {
		if a, err := netip.ParseAddrPort(text); err != nil || a.Port() == 0 {
			return fmt.Errorf("--reference %q must be IP:PORT, such as 192.0.2.53:53", text)
		}
	}
	if len(s.References) > maxReferences {
		return fmt.Errorf("--reference accepts at most %d addresses", maxReferences)
	}
	return nil
}

// serviceNamespace returns the namespace of a backend that is a Kubernetes Service, or
// an empty string for any other backend.
func (s *Installation) serviceNamespace(host string) string {
	parts := regexp.MustCompile(`^[a-z0-9-]+\.([a-z0-9-]+)\.svc(\.cluster\.local)?$`).FindStringSubmatch(strings.ToLower(host))
	if !s.Kubernetes || parts == nil {
		return ""
	}
	return parts[1]
}

// HasServices reports whether any backend is a Kubernetes Service.
func (s *Installation) HasServices() bool {
	return slices.ContainsFunc(s.Backends(), func(b backendServer) bool { return b.Namespace != "" })
}

// NamespacesOf returns the namespaces of one location's Services. The chart creates a Role
// in each, so it must not be given those that exist only in other clusters.
func (s *Installation) NamespacesOf(at *site) (all []string) {
	for _, server := range at.Servers {
		if name := s.serviceNamespace(s.backendURL(server).Hostname()); name != "" && !slices.Contains(all, name) {
			all = append(all, name)
		}
	}
	return all
}

// SiteOf returns the location of a node.
func (s *Installation) SiteOf(m machine) *site {
	return s.Sites[slices.IndexFunc(s.Sites, func(at *site) bool { return at.Name == m.Site })]
}
