package plans

import (
	"errors"
	"fmt"
	"testing"

	"meridian/admin/api"
	"meridian/cluster"
)

// TestCallError checks that a forwarded change that may have been applied is
// never reported as refused.
func TestCallError(t *testing.T) {
	lost := errors.New("connection reset")
	for _, tt := range []struct {
		err    error
		dryRun bool
		want   api.Kind
	}{
		{lost, false, api.Timeout},
		{lost, true, api.Unavailable},
		{&cluster.RemoteError{Kind: cluster.RemoteExpired}, false, api.Internal},
		{&cluster.RemoteError{Kind: cluster.RemoteBusy}, false, api.Unavailable},
		{fmt.Errorf("calling: %w", cluster.ErrTooLarge), false, api.TooLarge},
	} {
		if got, _ := errors.AsType[*api.Error](callError("a", tt.dryRun, tt.err)); got == nil || got.Kind != tt.want {
			t.Errorf("%v, dry run %t: got %+v, want %s", tt.err, tt.dryRun, got, tt.want)
		}
	}
}
