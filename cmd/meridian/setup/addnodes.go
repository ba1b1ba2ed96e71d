package setup

import (
	"cmp"
	"errors"
	"fmt"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"go.yaml.in/yaml/v4"

	"meridian/cmd/meridian/output"
	"meridian/cmd/meridian/yamledit"
	"meridian/configs"
	"meridian/configs/nodefile"
	"meridian/configs/yamldoc"
)

// maxNameServers is the limit of nameServers in a service document.
const maxNameServers = 13

// modelNode is an existing node file, from which the choices made in `meridian init` are recovered.
type modelNode struct {
	*nodefile.Node
	file string
	text []byte
	keys struct {
		Gateway struct {
			Listen []struct {
				TLS         bool
				Certificate string
				PreferHTTP1 bool `yaml:"preferHttp1"`
			}
		}
		DNS   struct{ Listen []string }
		Admin struct{ TLS struct{ Certificate string } }
		Probe struct{ References []string }
	}
}

func readModelNode(file string) (m *modelNode, err error) {
	m = &modelNode{file: file}
	if m.text, err = yamldoc.ReadFile(file); err != nil {
		return nil, err
	}
	if m.Node, err = nodefile.Parse(file, m.text, os.LookupEnv); err != nil {
		return nil, err
	}
	return m, yaml.Unmarshal(m.text, &m.keys)
}

// findModel prefers the file of a node that has the service document.
func (l *LocationAdd) findModel(dir string) (found *modelNode, err error) {
	if l.Like != "" {
		return readModelNode(l.Like)
	}
	entries, _ := os.ReadDir(dir) // the error below says what to do
	for _, e := range entries {
		if filepath.Ext(e.Name()) != ".yaml" {
			continue
		}
		if m, err := readModelNode(filepath.Join(dir, e.Name())); err == nil && (found == nil || m.Service != "") {
			found = m
		}
	}
	if found == nil {
		return nil, errors.New("--node needs the node file of an existing node to base the new ones on; name it with --like")
	}
	return found, nil
}

// addedNodeData is the input of init's template for a node that joins a running cluster.
// Its fields replace the values that init derives from its flags.
// Ports and the names of key files are those of init, even if the existing node uses others.
type addedNodeData struct {
	nodeFileData
	Clustered                                bool
	GatewayCertificate, DashboardCertificate string
}

func (m *modelNode) templateData(x *Addition) addedNodeData {
	s := &Installation{
		Gateways: m.Gateway != nil, PlanSource: m.PlanSource, References: m.keys.Probe.References, Dir: x.dir,
	}
	s.Local = slices.ContainsFunc(m.keys.DNS.Listen, func(text string) bool {
		a, err := netip.ParseAddrPort(text)
		return err == nil && a.Addr().IsLoopback() && a.Port() != 53
	})
	stem := func(file string) string { return strings.TrimSuffix(file, filepath.Ext(file)) }
	d := addedNodeData{Installation: s, Clustered: true, DashboardCertificate: stem(m.keys.Admin.TLS.Certificate)}
	s.TLS = tlsNone
	for _, listener := range m.keys.Gateway.Listen {
		if listener.TLS {
			s.TLS, d.GatewayCertificate = tlsFiles, stem(listener.Certificate) // there is no file with ACME
			d.PreferHTTP1 = listener.PreferHTTP1
		}
	}
	if c := m.Cluster; c != nil {
		d.Join = slices.Clone(c.Join)
		if a, err := netip.ParseAddrPort(cmp.Or(c.Advertise, c.Bind)); err == nil && !a.Addr().IsUnspecified() {
			d.Join = append(d.Join, a.String())
		}
	}
	return d
}

// addNodes adds a node file and a name server for each --node.
// The existing node that they are based on needs a cluster section, which tells them where to join.
func (l *LocationAdd) addNodes(x *Addition, location object) error {
	if len(l.Nodes) == 0 {
		return nil
	}
	model, err := l.findModel(x.dir)
	if err != nil {
		return err
	}
	x.dir = cmp.Or(l.Out, x.dir)
	d := model.templateData(x)
	if len(d.Join) == 0 {
		return fmt.Errorf("%s has no cluster address for new nodes to join; first add a cluster section with bind and keyFile to it, and restart that node", model.file)
	}
	if err := l.addMachines(x, d.Installation); err != nil {
		return err
	}
	d.followCluster(x.plan.NameServers)
	if d.Gateways {
		location["sku"] = object{"capacity": cmp.Or(l.Capacity, len(l.Nodes))}
	}
	for _, d.Node = range d.Machines {
		d.LocalBackends = d.backendsOn(d.Node)
		if err := x.addNodeFile(d, model); err != nil {
			return err
		}
		x.addNameServer(d.Node, d.Local)
	}
	return nil
}

// followCluster makes new nodes use the same network as the nodes that they join. Those use
// private peering if they gossip at a private address that is not a name server's.
func (d *addedNodeData) followCluster(nameServers []configs.NameServerDocument) {
	peer, err := netip.ParseAddrPort(d.Join[len(d.Join)-1])
	if err != nil {
		return // a host name
	}
	published := func(s configs.NameServerDocument) bool { return slices.Contains(s.Addresses, peer.Addr().String()) }
	d.PrivatePeering = peer.Addr().IsPrivate() && !slices.ContainsFunc(nameServers, published)
	d.useClusterAddresses(func(a nodeAddress) bool { return a.Private.Is4() == peer.Addr().Is4() })
}

func (l *LocationAdd) addMachines(x *Addition, s *Installation) error {
	at := &site{Name: l.Name, ID: l.id}
	s.Sites = []*site{at}
	for _, b := range x.plan.Backends {
		if server, _ := b["url"].(string); parseBackendURL(server) != nil {
			at.Servers = append(at.Servers, server)
		}
	}
	for _, text := range l.Nodes {
		_, address := l.splitService(text)
		if err := s.addTo(l.id, s.addMachine, address); err != nil {
			return fmt.Errorf("--node %q: %w", text, err)
		}
		for _, server := range x.plan.NameServers {
			taken := func(a netip.Addr) bool { return slices.Contains(server.Addresses, a.String()) }
			if slices.ContainsFunc(s.Machines[len(s.Machines)-1].PublicAddrs(), taken) {
				return fmt.Errorf("--node %q: %s already has this address", text, server.Name)
			}
		}
	}
	return errors.Join(s.checkBackends(), s.checkSocketPaths())
}

// addNodeFile adds a file that names no service document, so the node waits for the cluster's plan.
func (x *Addition) addNodeFile(d addedNodeData, model *modelNode) error {
	name := d.Node.Name + ".yaml"
	if _, err := os.Lstat(filepath.Join(x.dir, name)); err == nil {
		return fmt.Errorf("nothing was changed, because %s already exists; remove it, or choose another directory with --out", d.Path(name))
	}
	text, err := render("node.yaml.tmpl", d)
	if err != nil {
		return err
	}
	if _, err := nodefile.Parse(filepath.Join(x.dir, name), text, os.LookupEnv); err != nil {
		return err
	}
	x.files = append(x.files, generatedFile{name: name, data: text})
	if keys := missingKeys(model.text, text); len(keys) > 0 {
		x.Step("Copy these settings from %s to %s if the new node needs them: %s", model.file, d.Path(name), strings.Join(keys, ", "))
	}
	if d.Local {
		x.Step("Start the node:\nmeridian serve -c %s", d.Path(name))
		return nil
	}
	shared := "gossip.key secrets.key"
	for _, stem := range slices.Compact([]string{"", d.GatewayCertificate, cmp.Or(d.DashboardCertificate, d.GatewayCertificate)})[1:] {
		shared += " " + stem + ".crt " + stem + ".key"
	}
	x.Step("Install Meridian on %s, and copy its node file and the cluster's keys to it:\nscp %s root@%[1]s:/etc/meridian/node.yaml\n(cd %[3]s && scp %[4]s root@%[1]s:/etc/meridian/)",
		d.Node.Host(), d.Path(name), output.ShellWord(filepath.Dir(model.file)), shared)
	x.Step("On %s, open the same ports as on the other nodes, including 7946 and 7947 between all nodes. Then start it:\nchown meridian /etc/meridian/*.key\nsystemctl enable --now meridian", d.Node.Public)
	return nil
}

// missingKeys lists the settings of one valid node file that another lacks.
func missingKeys(from, in []byte) (keys []string) {
	var a, b object
	_, _ = yaml.Unmarshal(from, &a), yaml.Unmarshal(in, &b)
	for _, name := range yamledit.Keys(a) {
		section, _ := a[name].(object)
		other, _ := b[name].(object)
		for _, key := range yamledit.Keys(section) {
			if other[key] == nil && key != "advertise" && key != "existing" {
				keys = append(keys, name+"."+key)
			}
		}
	}
	return keys
}

func (x *Addition) addNameServer(m machine, local bool) {
	if len(x.plan.NameServers) >= maxNameServers {
		return
	}
	name := unusedName(func(i int) string { return x.plan.host(fmt.Sprint("ns", i)) }, func(name string) bool {
		return slices.ContainsFunc(x.plan.NameServers, func(s configs.NameServerDocument) bool {
			return strings.EqualFold(strings.TrimSuffix(s.Name, "."), name)
		})
	})
	x.plan.NameServers = append(x.plan.NameServers, configs.NameServerDocument{Name: name})
	x.create("nameServer", name, object{"addresses": m.PublicAddrs()})
	records := fmt.Sprintf("%s. NS %s.", x.plan.host("@"), name)
	for _, a := range m.PublicAddrs() {
		kind := "A"
		if a.Is6() {
			kind = "AAAA"
		}
		records += fmt.Sprintf("\n%s. %s %s", name, kind, a)
	}
	if !local {
		x.Step("Add these records to the parent zone, and then run meridian zone check:\n%s", records)
	}
}
