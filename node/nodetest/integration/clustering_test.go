package integration

import (
	"net"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"meridian/admin/api"
	"meridian/internal/testing/longtest"
)

// TestGossipAddressLate checks that a node serves while its gossip address is in use, and joins the
// cluster once the address is free.
func TestGossipAddressLate(t *testing.T) {
	longtest.MarkUnlessRace(t)
	t.Parallel()
	c := startRegions(t, threePlaces, threeRegions()[:2])
	c.awaitReachable(t)
	us := c.list[0]
	c.down(t, us)
	streams, packets := must[net.Listener](t)(net.Listen("tcp", c.join)), must[net.PacketConn](t)(net.ListenPacket("udp", c.join))
	c.up(t, us)
	us.contoso(t)
	if problem(must[api.Status](t)(us.Node.API.Views.Status(t.Context())), "listener_missing") == "" {
		t.Error("status does not tell of the address")
	}
	_, _ = streams.Close(), packets.Close()
	c.awaitReachable(t)
	wait(t, "both addresses", func() bool {
		return problem(must[api.Status](t)(us.Node.API.Views.Status(t.Context())), "listener_missing") == ""
	})
}

// TestWithoutGossipKey checks that a node that cannot join its cluster still applies plans, and
// refuses to change gossip keys.
func TestWithoutGossipKey(t *testing.T) {
	t.Parallel()
	c := startRegions(t, threePlaces, threeRegions()[:1])
	us := c.list[0]
	c.down(t, us)
	must[struct{}](t)(struct{}{}, os.Remove(us.files.path("gossip.key")))
	c.up(t, us)
	if us.Base.Members.Cluster() != nil {
		t.Fatal("got a cluster without a key")
	}
	before := us.seq()
	us.files.write(t, "service.yaml", strings.Replace(threePlaces, "ttl: 1", "ttl: 2", 1))
	must[api.AnswerChanges](t)(us.Declare.Plans.Loader.Reload(t.Context()))
	if got := us.seq(); got != before+1 {
		t.Errorf("plan in service: got %d, want %d", got, before+1)
	}
	if _, err := us.Node.API.Views.ChangeKeys(t.Context(), api.KeyOrder{Do: "rotate"}, operatorTerms()); err == nil {
		t.Error("keys changed: got no error")
	}
	if _, err := us.Base.Members.Mux["keys"](t.Context(), "", []byte("{}")); err == nil {
		t.Error("keys asked for: got no error")
	}
}

// TestKeyFilesBecomeReadable checks that a node joins its cluster and decrypts secrets as soon as its key
// files become readable.
func TestKeyFilesBecomeReadable(t *testing.T) {
	longtest.MarkUnlessRace(t)
	t.Parallel()
	c := startRegions(t, threePlaces, threeRegions()[:2])
	us := c.list[0]
	c.down(t, us)
	files := map[string]string{}
	for _, name := range []string{"gossip.key", "secrets.key"} {
		files[name] = string(must[[]byte](t)(os.ReadFile(us.files.path(name))))
		us.files.write(t, name, "broken")
	}
	c.up(t, us)
	missing := func() (out []string) {
		for _, p := range us.Base.Problems.All() {
			out = append(out, p.Subject)
		}
		slices.Sort(out)
		return out
	}
	if diff := cmp.Diff([]string{"cluster", "dns.cookies", "node.secretsKeyFile"}, missing()); diff != "" {
		t.Errorf("missing (-want +got):\n%s", diff)
	}
	for name, text := range files {
		us.files.write(t, name, text)
	}
	wait(t, "nothing missing", func() bool { return len(missing()) == 0 })
	c.awaitReachable(t)
	must[api.Change](t)(us.Declare.Secrets.SetSecret(t.Context(), "partner", []byte("one"), operatorTerms()))
}
