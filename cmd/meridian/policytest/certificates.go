package policytest

import (
	"crypto/tls"
	"errors"
	"fmt"
	"maps"
	"slices"

	"meridian/gateway/mtls"
	"meridian/gateway/policy"
	"meridian/internal/text/textfile"
)

// maxCertificateFile is the size limit of a file with certificates or revocation lists.
const maxCertificateFile = 8 << 20

// Certificates holds the flags of "policy test" that name certificate files.
type Certificates struct {
	Client, CAs, CRLs string
	Named             map[string]string
}

// apply reads the files and adds their certificates to o.
func (p *Certificates) apply(o *policy.TestOptions) (err error) {
	if p.Client != "" {
		chain, err := parseCertificateFile(p.Client, mtls.ParseChain)
		if err != nil {
			return err
		}
		o.Request.TLS = &tls.ConnectionState{HandshakeComplete: true, PeerCertificates: chain}
	}
	if p.CAs == "" && p.CRLs == "" && len(p.Named) == 0 {
		return nil
	}
	config := &mtls.Config{}
	for _, name := range slices.Sorted(maps.Keys(p.Named)) {
		cert, err := parseCertificateFile(p.Named[name], func(data []byte) (*mtls.Certificate, error) { return mtls.Parse(data, "") })
		if err != nil {
			return err
		}
		cert.Name = name
		config.Certificates = append(config.Certificates, cert)
	}
	config.Trust, err = p.trust()
	o.Options.MutualTLS = config
	return err
}

// trust returns the CAs and their revocation lists, or nil if no file is given.
func (p *Certificates) trust() (*mtls.Trust, error) {
	switch {
	case p.CAs == "" && p.CRLs != "":
		return nil, errors.New("--client-crl requires --client-ca")
	case p.CAs == "":
		return nil, nil
	}
	var cas []byte
	trust, err := parseCertificateFile(p.CAs, func(data []byte) (*mtls.Trust, error) {
		cas = data
		return mtls.NewTrust(cas, nil)
	})
	if err != nil || p.CRLs == "" {
		return trust, err
	}
	return parseCertificateFile(p.CRLs, func(data []byte) (*mtls.Trust, error) { return mtls.NewTrust(cas, data) })
}

func parseCertificateFile[T any](name string, parse func([]byte) (T, error)) (out T, err error) {
	data, err := textfile.ReadGiven(name, maxCertificateFile)
	if err != nil {
		return out, fmt.Errorf("reading certificates: %w", err)
	}
	if out, err = parse(data); err != nil {
		return out, fmt.Errorf("reading %s: %w", name, err)
	}
	return out, nil
}
