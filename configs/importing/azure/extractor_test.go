package azure

import (
	"fmt"
	"strings"
	"testing"

	"meridian/configs/importing"
)

// unchecked returns options that accept every document.
func unchecked() Options {
	return Options{Check: func([]byte, []importing.File) []importing.Problem { return nil }}
}

func TestExtractedFilesWithoutEffectAreIgnored(t *testing.T) {
	for name, ignored := range map[string]bool{
		"products/basic/groups/staff/productGroupInformation.json": true,
		"products/basic/tags/new/productTagInformation.json":       true,
		"apis/depot/tags/new/apiTagInformation.json":               true,
		"apis/depot/releases/r1/apiReleaseInformation.json":        true,
		"tags/new/apis/depot/tagApiInformation.json":               true,
		"tags/new/tagInformation.json":                             true,
		"gateways/lab/apis/depot/gatewayApiInformation.json":       true,
		"apis/depot/unknownInformation.json":                       false,
	} {
		for _, text := range []string{`{}`, `{"name": "link", "properties": {"groupId": "/groups/staff"}}`} {
			r := Import([]importing.Source{{Name: name, Data: []byte(text)}}, unchecked())
			if (len(r.Ignored) == 1) != ignored || strings.Contains(fmt.Sprint(r.Refused), name) == ignored {
				t.Errorf("%s with %s: ignored %v and refused %v", name, text, r.Ignored, r.Refused)
			}
		}
	}
}
