package healthprobe

import (
	"fmt"
	"net/http"
	"strings"
)

// headerSignature proves to a gateway that a request is a health check of its own cluster. Only
// those reach the backends of a standby, or of a location outside the sender's residency boundary.
// The signature is followed by the host of the probe, because a load balancer may change the Host header.
const headerSignature = "Meridian-Signature"

func signedText(r *http.Request, host string) string {
	return fmt.Sprintf("health check %t %s %s %s", IsMarked(r), host, r.Method, r.URL.RequestURI())
}

// sign adds the signature to the request of x.
func (p *NetProber) sign(x *exchange, r *http.Request) {
	if p.opt.Sign == nil {
		return
	}
	host := hostOnly(r.Host)
	if x.signature = p.opt.Sign(&x.target, host, signedText(r, host)); x.signature != "" {
		r.Header.Set(headerSignature, x.signature+" "+host)
	}
}

// SignedHost returns the host that a probe is meant for, if verify accepts its signature. See ProberOptions.Sign.
func SignedHost(r *http.Request, verify func(text, signature string) bool) (host string, ok bool) {
	signature, host, found := strings.Cut(r.Header.Get(headerSignature), " ")
	return host, found && verify(signedText(r, host), signature)
}

// IsMarked reports whether a request claims to be the probe of a gateway.
func IsMarked(r *http.Request) bool { return r.Header[headerProbe] != nil }
