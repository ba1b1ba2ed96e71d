package node

import (
	"bytes"
	"fmt"
	"log/slog"
	"os"
	"slices"

	"meridian/admin/api"
	"meridian/cluster/intent"
	"meridian/configs"
	"meridian/configs/nodefile"
	"meridian/configs/yamldoc"
	"meridian/node/serve/apiproxy"
	"meridian/node/serve/edge"
	"meridian/node/serve/nameserver"
	"meridian/node/state/snapshot"
)

// CheckReport is the result of checking a valid file.
type CheckReport struct {
	Warnings   yamldoc.Problems
	Notes      yamldoc.Problems // see configs.Service
	Summary    string           // one line that describes the contents
	Delegation []string         // records to add to the parent zones; empty if there is no service document
	Service    *configs.Service // nil if there is no service document

	ServiceFile string
	ClusterNode string // the node's name, if the file is a node file with a cluster section
}

// Check validates a node file together with the service document that it names, or a
// service document alone. It takes the same steps as New, but binds no sockets.
func Check(path string) (CheckReport, error) {
	head, err := yamldoc.ReadFile(path)
	if err != nil {
		return CheckReport{}, fmt.Errorf("reading file: %w", err)
	}
	if !isNodeFile(head) {
		return CheckService(path, nil)
	}
	c, err := nodefile.Load(path, os.LookupEnv)
	if err != nil {
		return CheckReport{}, err
	}
	if err := c.CheckFiles(); err != nil {
		return CheckReport{}, err
	}
	c.Warnings = append(c.Warnings, nameserver.CheckListen(path, c)...)
	r := CheckReport{Summary: "node " + c.Name + " gets its plan from the other nodes"}
	if c.Service != "" {
		r, err = CheckService(c.Service, c)
	}
	if c.Cluster != nil {
		r.ClusterNode = c.Name
	}
	r.Warnings = slices.Concat(c.Warnings, r.Warnings)
	return r, err
}

// isNodeFile recognizes a node file by the top-level keys that only it has.
func isNodeFile(data []byte) bool {
	for line := range bytes.FieldsFuncSeq(data, func(r rune) bool { return r == '\n' || r == '\r' }) {
		if bytes.HasPrefix(bytes.TrimLeft(line, " \t{"), []byte(`"node":`)) {
			return true
		}
		for _, key := range []string{"node:", "dns:", "probe:", "resolver:", "gateway:", "cluster:", "admin:", "log:", "planSource:", "service:"} {
			if bytes.HasPrefix(line, []byte(key)) {
				return true
			}
		}
	}
	return false
}

// CheckService validates a service document for the node c, which may be nil.
// It reads the node's cache of geo databases, but never writes to it.
func CheckService(path string, c *nodefile.Node) (CheckReport, error) {
	b, err := configs.LoadBundle(path)
	if err != nil {
		return CheckReport{}, err
	}
	compiler := &snapshot.Compiler{Atlas: snapshot.OpenAtlas, Log: slog.New(slog.DiscardHandler), ReadOnly: true}
	if c != nil {
		compiler.Databases, compiler.Node = c.Geo.Databases, c
		compiler.SetGateways(c.Registration())
	}
	g, err := compiler.Compile(b, path, intent.PlanVersion{Term: 1, Seq: 1}, nil)
	if err != nil {
		return CheckReport{}, err
	}
	for _, t := range g.Targets() {
		if err := t.Validate(); err != nil {
			return CheckReport{}, err
		}
	}
	if c != nil && c.Roles.DNS && c.SecretsKeyFile == "" && g.Service.SignsAnyZone() {
		return CheckReport{}, fmt.Errorf("%s enables DNSSEC, so node %s needs node.secretsKeyFile to store the keys", path, c.Name)
	}
	for _, d := range g.Geo.Databases() {
		if d.SHA256 == "" {
			return CheckReport{}, fmt.Errorf("geo database %s cannot be used: %s", d.Path, d.Error)
		}
	}
	out := CheckReport{Warnings: slices.Concat(g.Service.Warnings, apiproxy.CheckBackendAddresses(path, g.Service, c), apiproxy.CheckDependencies(g.Service, c), edge.CheckListeners(path, g.Service, c)), Summary: summary(g)}
	out.Warnings = append(out.Warnings, checkPrimary(path, g.Service, c)...)
	out.Warnings = append(out.Warnings, edge.CheckCertificates(path, g.Service, c)...)
	out.ServiceFile = path
	out.Service, out.Notes = g.Service, g.Service.Notes
	for _, zone := range g.Service.Zones {
		out.Delegation = append(out.Delegation, snapshot.DelegationLines(zone)...)
	}
	return out, nil
}

// checkPrimary warns if a document gives a new cluster no primary. c may be nil.
func checkPrimary(path string, s *configs.Service, c *nodefile.Node) yamldoc.Problems {
	if c == nil || c.Cluster == nil || s.Primary != "" || s.PrimaryNode != "" {
		return nil
	}
	return yamldoc.Problems{{
		File: path, Line: 1, Column: 1, Path: "primaryNode", Warning: true,
		Message: "is not set and no location has primary: true, so a new cluster has no primary and cannot change its plan. " +
			"Nodes without this file would never answer DNS queries. Add the line `primaryNode: " + c.Name + "`",
	}}
}

// summary leaves out the generated names of locations and nodes, which depend on the registered gateways.
func summary(g *snapshot.Generation) string {
	var profiles, endpoints int
	for i := range g.Service.Plan.Profiles {
		if p := &g.Service.Plan.Profiles[i]; !g.Service.Derived[p.Name] {
			profiles, endpoints = profiles+1, endpoints+len(p.Endpoints)
		}
	}
	return fmt.Sprintf("service %s: %s, %s, %s", g.Service.Name,
		api.Counted(profiles, "profile"), api.Counted(endpoints, "endpoint"), api.Counted(len(g.Service.Places), "location"))
}
