package backend

import (
	"strings"
	"sync"

	"meridian/gateway/mtls"
)

// withCertificate returns e, or a copy of it whose connections present cert instead of
// the backend's own client certificate.
func (e *endpoint) withCertificate(cert *mtls.Certificate) *endpoint {
	if cert == nil || !e.origin.config.secure {
		return e
	}
	variant := *e
	variant.origin = e.origin.variant(cert)
	return &variant
}

// certificateVariants returns the function for origin.variant. Each certificate gets an
// origin of its own in the ad hoc cache, so that it shares neither connections nor TLS
// sessions with any other certificate.
func (b *Backends) certificateVariants(dial dialConfig, cfg Backend, n *counters) func(*mtls.Certificate) *origin {
	key := sync.OnceValue(func() string { return originKey(cfg, dial) })
	return func(cert *mtls.Certificate) *origin {
		return b.cachedOrigin(key()+cert.ID(), func() *origin {
			variant := dial
			variant.tls = dial.tls.Clone()
			cert.Present(variant.tls)
			o := b.newOrigin(variant, cfg, n)
			o.variantOf = strings.ToLower(cfg.Name)
			return o
		})
	}
}
