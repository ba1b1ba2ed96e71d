package expr

import (
	"bytes"
	"cmp"
	"crypto/sha1"
	"crypto/sha256"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/asn1"
	"fmt"
	"strings"
	"time"

	"meridian/gateway/mtls"
)

// certificateSteps is the cost of parsing or verifying a certificate, in evaluation steps (see
// maxSteps).
const certificateSteps = 1000

// certificate is an X509Certificate2: a certificate, followed by the intermediate
// certificates that came with it.
type certificate []*x509.Certificate

// String returns the text of .NET's ToString.
func (chain certificate) String() string {
	c := chain[0]
	return fmt.Sprintf("[Subject]\r\n  %s\r\n\r\n[Issuer]\r\n  %s\r\n\r\n[Serial Number]\r\n  %s\r\n\r\n[Not Before]\r\n  %s\r\n\r\n[Not After]\r\n  %s\r\n\r\n[Thumbprint]\r\n  %s\r\n",
		mtls.FormatName(c.RawSubject), mtls.FormatName(c.RawIssuer), mtls.SerialNumber(c), certificateDate(c.NotBefore), certificateDate(c.NotAfter), mtls.Thumbprint(c))
}

func certificateDate(t time.Time) string { return t.UTC().Format("1/2/2006 3:04:05 PM") }

func leafOf(v Value) *x509.Certificate { return v.o.(certificate)[0] }

func upperHex(b []byte) string { return fmt.Sprintf("%X", b) }

func certificateMembers() []member {
	str := func(get func(*x509.Certificate) string) function {
		return func(f *frame, a []Value) Value { return f.newString(get(leafOf(a[0]))) }
	}
	raw := func(f *frame, a []Value) Value { return copiedBytes(f, leafOf(a[0]).Raw) }
	return []member{
		{"new(byte[]! rawData)", newCertificate},
		{"Thumbprint string", str(mtls.Thumbprint)},
		{"SerialNumber string", str(mtls.SerialNumber)},
		{"Subject string", str(func(c *x509.Certificate) string { return mtls.FormatName(c.RawSubject) })},
		{"Issuer string", str(func(c *x509.Certificate) string { return mtls.FormatName(c.RawIssuer) })},
		{"SubjectName X500DistinguishedName", func(_ *frame, a []Value) Value {
			return object(kDistinguishedName, distinguishedName(leafOf(a[0]).RawSubject))
		}},
		{"IssuerName X500DistinguishedName", func(_ *frame, a []Value) Value {
			return object(kDistinguishedName, distinguishedName(leafOf(a[0]).RawIssuer))
		}},
		{"NotBefore DateTime", func(_ *frame, a []Value) Value { return dateOf(leafOf(a[0]).NotBefore) }},
		{"NotAfter DateTime", func(_ *frame, a []Value) Value { return dateOf(leafOf(a[0]).NotAfter) }},
		{"Version int", func(_ *frame, a []Value) Value { return integer(leafOf(a[0]).Version) }},
		{"RawData byte[]", raw},
		{"Extensions X509ExtensionCollection", extensionsOf},
		{"Verify() bool", verifyCertificate(mtls.Skip{})},
		{"VerifyNoRevocation() bool", verifyCertificate(mtls.Skip{Revocation: true})},
		{"GetNameInfo(X509NameType nameType, bool forIssuer) string", func(f *frame, a []Value) Value {
			return f.newString(nameInfo(leafOf(a[0]), enumText(a[1]), a[2].bool()))
		}},
		{"Export(X509ContentType contentType) byte[]", raw},
		{"GetRawCertData() byte[]", raw},
		{"GetRawCertDataString() string", str(func(c *x509.Certificate) string { return upperHex(c.Raw) })},
		{"GetSerialNumberString() string", str(mtls.SerialNumber)},
		{"GetEffectiveDateString() string", str(func(c *x509.Certificate) string { return certificateDate(c.NotBefore) })},
		{"GetExpirationDateString() string", str(func(c *x509.Certificate) string { return certificateDate(c.NotAfter) })},
		{"GetCertHash(HashAlgorithmName hashAlgorithm = 0) byte[]", func(_ *frame, a []Value) Value { return bytesOf(certificateHash(a)) }},
		{"GetCertHashString(HashAlgorithmName hashAlgorithm = 0) string", func(_ *frame, a []Value) Value { return Text(upperHex(certificateHash(a))) }},
		{"GetPublicKey() byte[]", func(f *frame, a []Value) Value { return copiedBytes(f, publicKeyOf(leafOf(a[0]))) }},
		{"GetPublicKeyString() string", str(func(c *x509.Certificate) string { return upperHex(publicKeyOf(c)) })},
	}
}

// copiedBytes returns a copy of b, because expressions can modify arrays.
func copiedBytes(f *frame, b []byte) Value {
	f.chargeBytes(len(b))
	return bytesOf(bytes.Clone(b))
}

// newCertificate reads a certificate in DER or PEM format, such as one that a proxy has
// forwarded in a header.
func newCertificate(f *frame, a []Value) Value {
	data := a[0].bytes()
	f.step(certificateSteps)
	f.chargeBytes(len(data))
	chain, err := mtls.ParseChain(data)
	if err != nil {
		chain, err = x509.ParseCertificates(bytes.Clone(data))
	}
	if err != nil || len(chain) == 0 {
		panic(fail(Argument, "The data is not a certificate in DER or PEM format."))
	}
	return object(kCertificate, certificate(chain))
}

func verifyCertificate(skip mtls.Skip) function {
	return func(f *frame, a []Value) Value {
		f.step(certificateSteps)
		err := f.x.Deployment.MutualTLS.ClientTrust().Verify(a[0].o.(certificate), f.x.Time(), skip)
		if err != nil && f.x.Trace != nil {
			f.x.Trace("certificate verification failed: " + err.Error())
		}
		return boolean(err == nil)
	}
}

func certificateHash(a []Value) []byte {
	if enumText(a[1]) == "SHA256" {
		sum := sha256.Sum256(leafOf(a[0]).Raw)
		return sum[:]
	}
	sum := sha1.Sum(leafOf(a[0]).Raw)
	return sum[:]
}

// publicKeyOf returns the public key without its algorithm.
func publicKeyOf(c *x509.Certificate) []byte {
	var info struct {
		Algorithm pkix.AlgorithmIdentifier
		Key       asn1.BitString
	}
	_, _ = asn1.Unmarshal(c.RawSubjectPublicKeyInfo, &info) // crypto/x509 has already validated these bytes
	return info.Key.Bytes
}

// nameInfo implements GetNameInfo. It returns "" if the certificate has no such name.
func nameInfo(c *x509.Certificate, nameType string, forIssuer bool) string {
	name, alternative := c.RawSubject, alternativeNames(extensionValue(c, oidSubjectAltName))
	if forIssuer {
		name, alternative = c.RawIssuer, alternativeNames(extensionValue(c, oidIssuerAltName))
	}
	attribute := func(label string) string { return mtls.NameAttribute(name, label) }
	first := func(label string) string {
		for _, n := range alternative {
			if n.label == label {
				return n.value
			}
		}
		return ""
	}
	switch nameType {
	case "EmailName":
		return cmp.Or(first(labelEmail), attribute("E"))
	case "UpnName":
		return first(labelUPN)
	case "DnsName":
		return cmp.Or(first(labelDNS), attribute("CN"))
	case "DnsFromAlternativeName":
		return first(labelDNS)
	case "UrlName":
		return first(labelURL)
	}
	return cmp.Or(attribute("CN"), attribute("OU"), attribute("O"), attribute("E"), first(labelEmail))
}

// distinguishedName is an X500DistinguishedName in DER encoding.
type distinguishedName []byte

func distinguishedNameMembers() []member {
	return []member{
		{"Name string", func(f *frame, a []Value) Value { return f.newString(mtls.FormatName(a[0].o.(distinguishedName))) }},
		{"RawData byte[]", func(f *frame, a []Value) Value { return copiedBytes(f, a[0].o.(distinguishedName)) }},
		{"Format(bool multiLine) string", func(f *frame, a []Value) Value {
			return f.newString(formatParts(mtls.NameParts(a[0].o.(distinguishedName)), a[1].bool()))
		}},
	}
}

func formatParts(parts []string, multiLine bool) string {
	if multiLine && len(parts) > 0 {
		return strings.Join(parts, "\r\n") + "\r\n"
	}
	return strings.Join(parts, ", ")
}

// deploymentCertificates returns context.Deployment.Certificates. Its keys are the
// names of the certificates, but an entry is also found by its thumbprint.
func deploymentCertificates(f *frame, a []Value) Value {
	d := &dict{fold: true}
	for _, c := range a[0].o.(*Deployment).MutualTLS.All() {
		f.step(1)
		if c.Leaf != nil {
			d.set(Text(c.Name), object(kCertificate, certificate{c.Leaf}))
			d.index[mtls.Thumbprint(c.Leaf)] = len(d.keys) - 1
		}
	}
	return object(kDict, d)
}
