package apiproxy

import (
	"fmt"
	"log/slog"
	"maps"
	"net/url"
	"slices"
	"strings"

	"meridian/admin/api"
	"meridian/configs"
	"meridian/configs/nodefile"
	"meridian/configs/yamldoc"
	"meridian/internal/catalogue"
	"meridian/node/state/upstream"
)

// CheckBackendAddresses warns about backends whose addresses the node file does not
// allow. It checks only IP addresses and localhost, and does not look up names.
func CheckBackendAddresses(path string, s *configs.Service, c *nodefile.Node) (out yamldoc.Problems) {
	if c == nil || c.Gateway == nil {
		return nil
	}
	g := upstream.NewGuard(c.Gateway)
	look := func(at yamldoc.Problem, u *url.URL) {
		if u == nil {
			return
		}
		for _, a := range upstream.Literal(u.Hostname()) {
			if err := g.Allows(a); err != nil {
				effect := "requests will fail with 502"
				if !strings.HasPrefix(u.Scheme, "http") {
					effect = "clients will be disconnected"
				}
				at.Warning, at.Message = true, fmt.Sprintf("%s, because the gateway refuses to connect to %s: %v", effect, a, err)
				out = append(out, at)
				return
			}
		}
	}
	field := func(format string, i int) yamldoc.Problem {
		return yamldoc.Problem{File: path, Line: 1, Column: 1, Path: fmt.Sprintf(format, i)}
	}
	for i := range s.Backends {
		b := &s.Backends[i]
		if b.Proxy != nil {
			look(field("backends[%d].proxy", i), b.Proxy)
			continue
		}
		look(field("backends[%d].url", i), b.URL)
	}
	for i := range s.APIs {
		look(field("apis[%d].serviceUrl", i), s.APIs[i].URL)
	}
	for _, b := range s.BaseURLs {
		look(b.At, b.URL)
	}
	return out
}

// refusedBackends reports the backends that this gateway is not allowed to connect to.
func (s *Server) refusedBackends() (out []api.Problem) {
	refused := s.pipeline.Refused()
	for _, subject := range slices.Sorted(maps.Keys(refused)) {
		what := strings.Replace(subject, "/", " ", 1)
		if name, is := strings.CutPrefix(subject, "api/"); is {
			what = "the serviceUrl of API " + name
		}
		out = append(out, api.NewProblem(catalogue.BackendRefused, subject,
			"the gateway refuses to connect to %s: %s", what, refused[subject]))
	}
	return out
}

// logRefused logs each refused backend once, and again if the reason changes.
func (s *Server) logRefused(log *slog.Logger) {
	now := s.pipeline.Refused()
	for subject, why := range now {
		if s.refused[subject] != why {
			kind, name, _ := strings.Cut(subject, "/")
			log.Warn("backend address refused", kind, name, "reason", why)
		}
	}
	s.refused = now
}
