package apiproxy

import (
	"meridian/gateway/policy/jwt"
	"meridian/node/observe/readiness"
	"meridian/node/state/snapshot"
)

// Missing lists the dependencies of APIs that this gateway lacks.
func (s *Server) Missing(l *snapshot.Live) (out []readiness.Need) {
	if s.pipeline == nil {
		return nil
	}
	for name := range l.UnusableSecrets {
		out = append(out, readiness.Need{Key: "secret/" + name, Scope: readiness.API, Why: "it cannot use the secret " + name})
	}
	// Another location may use another provider. If it uses the same one, its keys are replicated.
	for _, url := range s.verifier.Missing() {
		url = jwt.WithoutQuery(url)
		out = append(out, readiness.Need{Key: "provider/" + url, Scope: readiness.API, Local: true, Why: "it has no signing keys from " + url})
	}
	for i := range l.Service.Backends {
		if l.Service.Backends[i].Service.Name == "" {
			continue
		}
		name := l.Service.Backends[i].Name
		if service, ok := s.pipeline.Backends().Service(name); ok && !service.Remote && !isDisabled(l, name) && !s.services.Listed(service) {
			out = append(out, readiness.Need{Key: "backend/" + name, Scope: readiness.API, Local: true, Why: "it has not listed the pods of backend " + name})
		}
	}
	return out
}
