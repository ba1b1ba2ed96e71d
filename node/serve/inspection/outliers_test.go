package inspection

import (
	"slices"
	"strings"
	"testing"

	"meridian/node/base/members/nodereport"
)

func TestReportCountsOmittedOutliers(t *testing.T) {
	got := firstOutliers(slices.Repeat([]nodereport.Outlier{{Text: strings.Repeat("x", maxOutlierText)}}, maxOutliers+3))
	if last := got[len(got)-1].Text; len(got) != maxOutliers || len(last) > maxOutlierText || !strings.Contains(last, "3 more outliers") {
		t.Errorf("got %d outliers that end with %q, want %d and the number of the others", len(got), last, maxOutliers)
	}
}
