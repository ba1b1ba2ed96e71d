package certificates

import (
	"cmp"
	"context"
	"crypto"
	"errors"
	"fmt"
	"math/big"
	"slices"
	"strings"
	"time"

	"github.com/mholt/acmez/v3/acme"

	"meridian/admin/api"
	"meridian/configs"
	"meridian/internal/catalogue"
)

// minRevokeTime is the minimum time that the authority is given to confirm a
// revocation.
const minRevokeTime = 5 * time.Second

// RevokeCertificate asks the issuing authority to revoke the certificate in use for a
// host, and requests a replacement if the plan still has the host.
func (c *Certificates) RevokeCertificate(ctx context.Context, host string, r api.Revocation, t api.ChangeOptions) (api.Change, error) {
	out := t.NewChange("certificate", "certificate/"+host, c.opts.Node)
	out.Property, out.Value = "revocation", cmp.Or(r.ReasonCode, "unspecified")
	code, err := api.RevocationCode(out.Value)
	if err != nil {
		return out, err
	}
	it, err := c.revocable(host, r.Serial)
	if err != nil {
		return out, err
	}
	p, leaf := cmp.Or(c.plan(), &configs.Certificates{}), it.cert.Leaf
	serial := leaf.SerialNumber.Text(16)
	out.Notes = []string{fmt.Sprintf("serial number %s, issued by %s", serial, it.Terms.Directory), "no replacement is ordered because the plan no longer has this host"}
	if slices.Contains(p.Hosts, host) {
		out.Notes[1] = "gateways present the revoked certificate until its replacement is issued; see meridian certificate show " + host
	}
	if t.DryRun {
		return out, nil
	}

	// The outcome has to be recorded even if the caller disconnects.
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), min(max(t.Timeout, minRevokeTime), requestTimeout))
	defer cancel()
	if err := c.revoke(ctx, p, it, code); err != nil {
		return out, err
	}
	c.log.Info("certificate revoked", "host", host, "serial", serial, "reason_code", out.Value, "by", t.By)
	c.event(catalogue.CertificateRevoked, out.Object, "the certificate for %s with serial number %s was revoked by %s (%s)", host, serial, api.DescribeCaller(t.By), out.Value)
	_, err = c.update(host, func(it *hostRecord) {
		if it.cert != nil && it.cert.Leaf.Equal(leaf) { // otherwise it was replaced in the meantime
			it.Revoked = out.At
			it.requestRenewal(out.At)
		}
	})
	return out, err
}

// revocable returns the record of a host if it has a certificate that can be revoked.
// If serial is not empty, the certificate must have that serial number.
// Certificates from files have no record, and must be revoked with the tool that obtained them.
func (c *Certificates) revocable(host, serial string) (*hostRecord, error) {
	if err := c.checkReadable(host); err != nil {
		return nil, err
	}
	it := c.record(host)
	if it.cert == nil {
		return nil, api.Errorf(api.NotFound, "the service has not obtained a certificate for %q; run meridian certificate list to see its certificates", host)
	}
	if it.validFor(time.Now()) == 0 {
		return nil, api.Errorf(api.Conflict, "certificate %q has expired and cannot be revoked", host)
	}
	if serial == "" {
		return it, nil
	}
	number, ok := new(big.Int).SetString(strings.ReplaceAll(serial, ":", ""), 16)
	if !ok {
		return nil, api.Errorf(api.Invalid, "serial %.80q must be a hexadecimal number", serial)
	}
	if current := it.cert.Leaf.SerialNumber; number.Cmp(current) != 0 {
		return nil, api.Errorf(api.Conflict, "certificate %q has serial number %x, not %x; nothing was revoked", host, current, number)
	}
	return it, nil
}

// revoke sends the revocation request (RFC 8555 §7.6) to the authority that issued the
// certificate, which may no longer be the one in the plan.
func (c *Certificates) revoke(ctx context.Context, p *configs.Certificates, it *hostRecord, code int) error {
	signers, err := c.revocationSigners(p, it, code)
	if err != nil {
		return err
	}
	a := newAuthority(&configs.Certificates{Directory: it.Terms.Directory, Roots: p.Roots}, &c.opts)
	defer a.http.CloseIdleConnections()
	var refusals []error
	for _, s := range signers {
		err := a.RevokeCertificate(ctx, s.account, it.cert.Leaf, s.key, code)
		if err == nil || hasProblem(err, acme.ProblemTypeAlreadyRevoked) {
			return nil
		}
		if !a.rejected(err) {
			return api.Errorf(api.Unavailable, "the authority did not confirm the revocation, and no replacement was ordered; try again: %s", errorLine(err))
		}
		if refusals = append(refusals, err); hasProblem(err, acme.ProblemTypeBadRevocationReason) {
			break
		}
	}
	return api.Errorf(api.Conflict, "the authority refused the revocation: %s", errorLine(errors.Join(refusals...)))
}

// revocationSigner has either the account or the key of the certificate.
type revocationSigner struct {
	account acme.Account
	key     crypto.Signer
}

// revocationSigners lists the keys to sign a revocation with, in the order to try them.
// An authority may take a signature by the certificate's own key as proof that the key is
// compromised, so that key comes first only for this reason code. Otherwise it is the
// fallback for a certificate that was ordered with another account.
func (c *Certificates) revocationSigners(p *configs.Certificates, it *hostRecord, code int) ([]revocationSigner, error) {
	key, err := parseKey(it.Key)
	if err != nil {
		return nil, err
	}
	signers := []revocationSigner{{key: key}}
	var known account
	if c.open(accountName(it.Terms.Directory, p.KeyID), &known) == nil && known.URL != "" {
		if key, err = parseKey(known.Key); err != nil {
			return nil, err
		}
		signers = append(signers, revocationSigner{account: acme.Account{PrivateKey: key, Location: known.URL}})
	}
	if code != acme.ReasonKeyCompromise {
		slices.Reverse(signers)
	}
	return signers, nil
}
