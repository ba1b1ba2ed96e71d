package integration

import "testing"

// TestServesPreviousRelease checks what a node of release 0.6.0 expects of its peers.
func TestServesPreviousRelease(t *testing.T) {
	t.Parallel()
	c := startRegions(t, shopPlan("192.0.2.1"), threeRegions()[:2])
	c.awaitReachable(t)
	primary, other := c.list[0].Base.Members, c.list[1].Base.Members
	peer := other.Others()[0]
	if len(peer.Features) != 28 || peer.NeedsOldAliases() {
		t.Fatalf("got the features %q, want all 27 that release 0.6.0 checks, and hostNameAliases", peer.Features)
	}
	if peer.Features = peer.Features[:27]; !peer.NeedsOldAliases() {
		t.Error("a name server of release 0.6.0 does not get its empty aliases")
	}
	for _, method := range []string{"dismiss", "limited", "edit", "preflight-preview", "preflight-probe"} {
		if _, err := other.Call(t.Context(), primary.ID(), method, []byte("{}")); err != nil {
			t.Errorf("%s: got %v, want a response", method, err)
		}
	}
}
