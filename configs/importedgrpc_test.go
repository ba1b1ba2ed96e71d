package configs_test

import (
	"fmt"
	"strings"
	"testing"
)

// TestImportedAPIType checks that only unsupported API types get a note.
func TestImportedAPIType(t *testing.T) {
	for apiType, want := range map[string]bool{"grpc": false, "graphql": true} {
		r := importText(fmt.Sprintf(`{"type": "Microsoft.ApiManagement/service/apis", "name": "contoso/orders",
			"properties": {"path": "", "serviceUrl": "https://orders.example.com", "type": %q}}`, apiType))
		if got := strings.Contains(fmt.Sprint(r.Changed), "no special handling"); got != want || r.Document == nil {
			t.Errorf("%s: got changes %v and refusals %v, want a note about the type: %t", apiType, r.Changed, r.Refused, want)
		}
	}
}
