package certificates

import (
	"bytes"
	"crypto/tls"
	"net/netip"
	"testing"
	"time"

	"meridian/admin/api"
	"meridian/configs"
	"meridian/gateway/servercert"
	"meridian/internal/storage/secret"
	"meridian/node/nodetest"
	"meridian/node/state/snapshot"
)

// open returns the Certificates of a standalone gateway. ring may be nil.
func open(t *testing.T, f *nodetest.Fixture, ring *secret.Ring) *Certificates {
	t.Helper()
	l := nodetest.Live(t, nodetest.Header)
	l.Service.Certificates = &configs.Certificates{Directory: "https://ca.test/dir", KeyType: "P256", Hosts: []string{"www.gtm.test"}}
	c, err := New(Options{
		Node: nodetest.Name, Gateway: true, Records: f.Records, Members: f.Members, Allowed: func(netip.Addr) error { return nil }, Owners: f.Owners,
		Group: f.Group, Logger: f.Logger, Registerer: f.Registry, Event: f.Event,
		Live:    func() *snapshot.Live { return l },
		Ring:    func() *secret.Ring { return ring },
		TimeFor: func(now, _, _ time.Time) time.Time { return now },
		Files:   func() []servercert.State { return nil },
		Changed: func() {},
	})
	if err != nil {
		t.Fatal(err)
	}
	c.Follow(nil, l)
	return c
}

func ringOf(t *testing.T, seed byte) *secret.Ring {
	t.Helper()
	key, err := secret.NewKey(bytes.Repeat([]byte{seed}, 32))
	if err != nil {
		t.Fatal(err)
	}
	return new(secret.NewRing(key))
}

// After a restart, a stored certificate is served if the node has the right key. With
// any other key, status reports the problem and the record is not overwritten.
func TestStoredCertificateNeedsItsKey(t *testing.T) {
	const host = "www.gtm.test"
	dir := t.TempDir()
	f := nodetest.Open(t, dir)
	issued := selfSignedRecord(t, host, time.Now().Add(-time.Hour), 90*24*time.Hour)
	issued.RenewAt = time.Now().Add(24 * time.Hour)
	if _, err := open(t, f, ringOf(t, 1)).update(host, func(r *hostRecord) { *r = *issued }); err != nil {
		t.Fatal(err)
	}
	f.Stop(t)
	for _, tt := range []struct {
		name   string
		ring   *secret.Ring
		usable bool
	}{
		{"no key", nil, false},
		{"wrong key", ringOf(t, 2), false},
		{"right key", ringOf(t, 1), true},
	} {
		f := nodetest.Open(t, dir)
		c := open(t, f, tt.ring)
		if _, err := c.Get(&tls.ClientHelloInfo{ServerName: host}); (err == nil) != tt.usable {
			t.Errorf("%s: handshake: got %v, want usable=%t", tt.name, err, tt.usable)
		}
		if got := c.Problems(time.Now()); tt.usable != (len(got) == 0) || !tt.usable && got[0].Code != "certificates_locked" {
			t.Errorf("%s: got problems %+v", tt.name, got)
		}
		if _, err := c.RenewCertificate(t.Context(), host, api.ChangeOptions{}); (err == nil) != tt.usable {
			t.Errorf("%s: renewal: got %v, want usable=%t", tt.name, err, tt.usable)
		}
		f.Stop(t)
	}
}
