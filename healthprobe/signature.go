package healthprobe

import (
	"fmt"
	"net/http"
	"net/url"
	"slices"
)

// headerSignature proves to a gateway that a request is a health check of its own cluster. Only
// those reach the backends of a standby, or of a location outside the sender's residency boundary.
const headerSignature = "Meridian-Signature"

// signedText leaves out the host and the other headers, because load balancers change them.
func signedText(method string, u *url.URL, h http.Header) string {
	return fmt.Sprintf("health check %t %s %s", h[headerProbe] != nil, method, u.RequestURI())
}

// sign adds the signature to the request of x, and hides it in diagnoses.
func (p *NetProber) sign(x *exchange, r *http.Request) {
	if p.opt.Sign != nil {
		signature := p.opt.Sign(signedText(r.Method, r.URL, r.Header))
		r.Header.Set(headerSignature, signature)
		x.secrets = append(slices.Clip(x.secrets), signature)
	}
}

// IsSigned reports whether r is a probe whose signature verify accepts. See ProberOptions.Sign.
func IsSigned(r *http.Request, verify func(text, signature string) bool) bool {
	signature := r.Header.Get(headerSignature)
	return signature != "" && verify(signedText(r.Method, r.URL, r.Header), signature)
}
