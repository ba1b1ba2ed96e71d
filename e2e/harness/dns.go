//go:build linux

package harness

import (
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"meridian/internal/testing/dnstest"
	"meridian/internal/testing/hosttest"
)

// Reply is a reply as dnstest shows it, cut into lines.
type Reply struct {
	Text string
}

func (r Reply) Status() string { return Status(r.Text) }

// Status is the response code of a reply as dnstest shows it.
func Status(text string) string {
	word, _, _ := strings.Cut(text, " ")
	return word
}

// Answers returns the data of the answer records, sorted.
func (r Reply) Answers() []string {
	var out []string
	for line := range strings.Lines(r.Text) {
		if f := strings.Fields(line); len(f) > 5 && f[0] == "answer" {
			out = append(out, strings.Join(f[5:], " "))
		}
	}
	slices.Sort(out)
	return out
}

// Ask sends a UDP query in the syntax of dnstest.Query, and returns an error on a timeout.
func Ask(at netip.AddrPort, line string) (Reply, error) {
	return AskWithin(at, line, dnstest.Patience)
}

func AskWithin(at netip.AddrPort, line string, patience time.Duration) (Reply, error) {
	query, err := dnstest.Query(line)
	if err != nil {
		return Reply{}, err
	}
	msg, err := dnstest.UDP(at, query, patience)
	if err != nil {
		return Reply{}, err
	}
	text, err := dnstest.Show(msg)
	return Reply{text}, err
}

// MustAsk calls ask and fails the test on an error.
func MustAsk(t *testing.T, at netip.AddrPort, line string) Reply {
	t.Helper()
	r, err := Ask(at, line)
	if err != nil {
		t.Fatalf("asking %s: %v", line, err)
	}
	return r
}

// AwaitAnswer waits until a question is answered with exactly these records and
// returns how long that took.
func AwaitAnswer(t *testing.T, within time.Duration, at netip.AddrPort, line string, want ...string) time.Duration {
	t.Helper()
	return hosttest.Eventually(t, within, line+" being answered with "+strings.Join(want, ", "), func() (bool, string) {
		r, err := AskWithin(at, line, 200*time.Millisecond)
		if err != nil {
			return false, err.Error()
		}
		return slices.Equal(r.Answers(), want), r.Text
	})
}

// FixedPort is below the ephemeral range. Otherwise a client could be assigned a dead server's port
// and receive its own query.
const FixedPort = 5300

// HasAnswer reports whether a question gets records.
func HasAnswer(at netip.AddrPort, line string) (bool, string) {
	r, err := Ask(at, line)
	if err != nil {
		return false, err.Error()
	}
	return r.Status() == "NOERROR" && len(r.Answers()) > 0, r.Text
}
