package main

import (
	"crypto/tls"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/spf13/pflag"

	"meridian/gateway/mtls"
	"meridian/gateway/policy"
	"meridian/internal/text/textfile"
)

// maxCertificateFile is the size limit of a file with certificates or revocation lists.
const maxCertificateFile = 8 << 20

// policyCertificates holds the flags of "policy test" that name certificate files.
type policyCertificates struct {
	client, cas, crls string
	named             map[string]string
}

func (p *policyCertificates) addFlags(f *pflag.FlagSet) {
	f.StringVar(&p.client, "client-certificate", "", "PEM file with the certificate chain that the client presents")
	f.StringVar(&p.cas, "client-ca", "", "PEM file with the CAs that sign client certificates, like clientAuth.caFile")
	f.StringVar(&p.crls, "client-crl", "", "file with certificate revocation lists, like clientAuth.crlFile")
	f.StringToStringVar(&p.named, "certificate", nil, "entry of clientCertificates, as NAME=FILE; the file must include the private key if a policy presents it")
}

// apply reads the files and adds their certificates to o.
func (p *policyCertificates) apply(o *policy.TestOptions) (err error) {
	if p.client != "" {
		chain, err := parseCertificateFile(p.client, mtls.ParseChain)
		if err != nil {
			return err
		}
		o.Request.TLS = &tls.ConnectionState{HandshakeComplete: true, PeerCertificates: chain}
	}
	if p.cas == "" && p.crls == "" && len(p.named) == 0 {
		return nil
	}
	config := &mtls.Config{}
	for _, name := range slices.Sorted(maps.Keys(p.named)) {
		cert, err := parseCertificateFile(p.named[name], func(data []byte) (*mtls.Certificate, error) { return mtls.Parse(data, "") })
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
func (p *policyCertificates) trust() (*mtls.Trust, error) {
	switch {
	case p.cas == "" && p.crls != "":
		return nil, errors.New("--client-crl requires --client-ca")
	case p.cas == "":
		return nil, nil
	}
	var cas []byte
	trust, err := parseCertificateFile(p.cas, func(data []byte) (*mtls.Trust, error) {
		cas = data
		return mtls.NewTrust(cas, nil)
	})
	if err != nil || p.crls == "" {
		return trust, err
	}
	return parseCertificateFile(p.crls, func(data []byte) (*mtls.Trust, error) { return mtls.NewTrust(cas, data) })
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
