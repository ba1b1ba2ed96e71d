package healthprobe

import (
	"crypto/tls"
	"testing"

	"meridian/internal/testing/fieldtest"
)

func TestComparisonsCoverEveryField(t *testing.T) {
	fieldtest.CheckEqual(t, func(a, b *Subject) bool { return a.Equal(*b) })
	fieldtest.CheckEqual(t, (*Target).same, ".Certificate", ".Additional")
	fieldtest.CheckEqual(t, func(a, b *[][]byte) bool {
		return Target{Certificate: &tls.Certificate{Certificate: *a}}.same(&Target{Certificate: &tls.Certificate{Certificate: *b}})
	})
	unused := []string{".Interval", ".Timeout", ".FastInterval", ".Tolerated", ".Rise", ".Failback", ".HoldDown", ".Initial"}
	fieldtest.CheckEqual(t, func(a, b *Check) bool {
		return Target{Additional: []Target{{Check: *a}}}.same(&Target{Additional: []Target{{Check: *b}}})
	}, unused...)
}
