package admin

import (
	"context"
	"net/http"
	"strings"

	"meridian/admin/api"
)

// HostPath names a certificate.
type HostPath struct {
	Host string `path:"host" minLength:"1" maxLength:"255" doc:"A host name, or a wildcard such as *.example.com" example:"www.example.com"`
}

func (h HostPath) host() string { return strings.TrimSuffix(strings.ToLower(h.Host), ".") }

// certificateInput is the input of an operation that changes a certificate.
type certificateInput[B any] struct {
	MutationParams
	HostPath
	Body B
}

func (r *routes) addCertificates() {
	certificates := r.sources.Certificates
	add(r, spec{
		method: http.MethodGet, path: "/v1/certificates", id: "listCertificates", summary: "List certificates",
		detail: "Returns the ACME certificates of the service and the certificate files of this node. Private keys are never returned.",
	}, func(ctx context.Context, _ *struct{}) (api.Certificates, error) {
		all, err := certificates.Certificates(ctx)
		return api.Certificates{Certificates: all}, err
	})
	add(r, spec{
		method: http.MethodGet, path: "/v1/certificates/{host}", id: "getCertificate", summary: "Get the certificate for a host",
	}, func(ctx context.Context, in *HostPath) (api.Certificate, error) {
		all, err := certificates.Certificates(ctx)
		for i := range all {
			if all[i].Host == in.host() {
				return all[i], nil
			}
		}
		if err == nil {
			err = api.Errorf(api.NotFound, "there is no certificate for %q", in.Host)
		}
		return api.Certificate{}, err
	})
	order(r, spec{
		method: http.MethodPost, path: "/v1/certificates/{host}/renew", id: "renewCertificate", summary: "Renew a certificate now", role: api.Operator,
		detail: "Returns without waiting for the new certificate. The old one stays in use until the new one is issued.",
	}, func(in *certificateInput[*api.Reason]) ordered[api.Change] {
		do := withArg(certificates.RenewCertificate, in.host())
		return ordered[api.Change]{"certificate/" + in.host(), orNone(in.Body).Reason, nil, do}
	})
	order(r, spec{
		method: http.MethodPost, path: "/v1/certificates/{host}/revoke", id: "revokeCertificate", summary: "Revoke a certificate and order a replacement", role: api.Operator,
		detail: "Returns when the authority has confirmed the revocation. Gateways present the revoked certificate until its replacement is issued.",
	}, func(in *certificateInput[*api.Revocation]) ordered[api.Change] {
		body := orNone(in.Body)
		return ordered[api.Change]{"certificate/" + in.host(), body.Reason, nil, func(ctx context.Context, t api.ChangeOptions) (api.Change, error) {
			change, err := certificates.RevokeCertificate(ctx, in.host(), body, t)
			if err == nil { // the first note identifies the certificate
				entry := auditOf(ctx)
				entry.Set, entry.Note = change.Property+"="+change.Value, strings.Join(change.Notes[:min(1, len(change.Notes))], "")
			}
			return change, err
		}}
	})
}
