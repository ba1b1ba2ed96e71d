package edge

import (
	"fmt"
	"slices"

	"meridian/admin/api"
	"meridian/configs"
	"meridian/configs/nodefile"
	"meridian/configs/yamldoc"
	"meridian/gateway/servercert"
	"meridian/internal/catalogue"
	"meridian/node/base/problems"
)

const wrongName = "the certificate files of node %s are not valid for %s, so clients that use TLS reject them"

// uncoveredNames lists the service's names that a gateway's certificate files do not cover. Health checks
// may not verify the name. Unreadable files and ACME have their own problems.
func uncoveredNames(s *configs.Service, store *servercert.Store) []string {
	files, missing := store.States(), func(f servercert.State) bool { return f.Missing }
	if s.Certificates != nil || len(files) == 0 || slices.ContainsFunc(files, missing) {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(s.ClientNames), store.Has)
}

func (ed *Edge) nameProblems() []api.Problem {
	l := ed.opts.Live()
	if l == nil {
		return nil
	}
	names, node := uncoveredNames(l.Service, ed.gateway.Certificates()), ed.opts.Node
	if len(names) == 0 {
		return nil
	}
	p := api.NewProblem(catalogue.CertificateWrongName, "node/"+node, wrongName, node, problems.Abbreviate(names))
	if len(names) < len(l.Service.ClientNames) { // some names may only be used without TLS
		p.Severity = catalogue.Info
	}
	return []api.Problem{p}
}

// CheckCertificates warns if a node's certificate files do not cover the service's names. c may be nil.
func CheckCertificates(path string, s *configs.Service, c *nodefile.Node) yamldoc.Problems {
	if c == nil || c.Gateway == nil {
		return nil
	}
	var names []string
	if store, err := servercert.Load(servercert.Options{Files: certificateFiles(c.Gateway)}); err == nil {
		names = uncoveredNames(s, store)
	}
	if len(names) == 0 {
		return nil
	}
	message := fmt.Sprintf(wrongName, c.Name, problems.Abbreviate(names))
	return yamldoc.Problems{{File: path, Line: 1, Column: 1, Path: "hostnames", Warning: true, Message: message}}
}

func certificateFiles(g *nodefile.Gateway) (out []servercert.Files) {
	for _, l := range g.Listen {
		if l.TLS != nil && l.TLS.Certificate != "" {
			out = append(out, servercert.Files{CertFile: l.TLS.Certificate, KeyFile: l.TLS.Key})
		}
	}
	return slices.Compact(out) // the listeners of both address families name the same files
}

func (ed *Edge) servedNames() []string {
	if l := ed.opts.Live(); l != nil {
		return l.Service.ClientNames
	}
	return nil
}
