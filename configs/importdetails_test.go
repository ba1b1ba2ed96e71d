package configs_test

import (
	"strings"
	"testing"
)

// TestImportDetails checks spellings that Resource Manager accepts, and text that was
// damaged by pasting.
func TestImportDetails(t *testing.T) {
	const service = "/subscriptions/s/resourceGroups/g/providers/Microsoft.ApiManagement/service/edge"
	setting := func(identity, start string) string {
		return `{` + identity + `, "type": "Microsoft.Insights/autoscaleSettings", "location": "West US 2", "properties": {"enabled": true,
			"targetResourceUri": "` + service + `", "profiles": [{"name": "usual", "capacity": {"minimum": "1", "maximum": "4", "default": "2"}},
			{"name": "sale", "capacity": {"minimum": "2", "maximum": "4", "default": "2"},
			 "fixedDate": {"timeZone": "Tokyo Standard Time", "start": "` + start + `", "end": "2026-12-03T18:00:00"}}]}}`
	}
	const api = `{"type": "Microsoft.ApiManagement/service/apis", "name": "edge/stock",
		"properties": {"path": "stock-list", "description": "The “stock” API", "serviceUrl": "https://stock.example.net", "subscriptionRequired": false}}`
	nested := `{"resources": [{"type": "Microsoft.Resources/deployments", "name": "inner", "properties": {
		"parameters": {"path": {"value": "[null()]"}},
		"template": {"parameters": {"path": {"type": "string", "defaultValue": "fallback"}},
		"resources": [` + strings.Replace(api, "stock-list", "[parameters('path')]", 1) + `]}}}]}`
	const profile = `{"resources": [{"type": "Microsoft.Network/trafficManagerProfiles", "name": "shop", "properties": {"trafficRoutingMethod": "Priority",
		"dnsConfig": {"relativeName": "shop"}, "endpoints": [{"name": "web", "type": "Microsoft.Network/trafficManagerProfiles/azureEndpoints",
		"properties": {"targetResourceId": "[resourceId('Microsoft.Web/sites/', 'shop-web')]"}}]}}]}`
	const withID = `"name": "up/down", "id": "/subscriptions/s/resourceGroups/g/providers/microsoft.insights/autoscalesettings/up/down"`
	for name, c := range map[string]struct {
		text, want string
		refused    bool
	}{
		"null takes the default":   {nested, "path: fallback", false},
		"a slash after the type":   {profile, "shop-web.azurewebsites.net", false},
		"a slash in the name":      {setting(`"name": "up/down"`, "2026-12-03T09:00"), "name: up/down", false},
		"a slash in name and id":   {setting(withID, "2026-12-03T09:00"), "name: up/down", false},
		"the offset of the zone":   {setting(`"name": "a"`, "2026-12-03T09:00:00+09:00"), "2026-12-03T09:00:00+09:00", false},
		"another offset":           {setting(`"name": "a"`, "2026-12-03T09:00:00+01:00"), "UTC offset at that time is +09:00", true},
		"curly quotes":             {strings.Replace(api, `"path"`, "“path”", 1), `line 2 has "  \"properties\": {\u201cpath\u201d`, true},
		"a curly closing quote":    {strings.Replace(api, `list"`, "list”", 1), `stock-list\u201d`, true},
		"a no-break space":         {strings.Replace(api, `"name": `, "\"name\":\u00a0", 1), `\"name\":\u00a0`, true},
		"a dash in a value":        {strings.Replace(api, "stock.example", "stock\u2013a.example", 1), "serviceUrl", true},
		"a hidden character":       {strings.Replace(api, "Required", "Required\u200b", 1), `subscriptionRequired\u200b`, false},
		"a member that is doubled": {strings.Replace(api, `"path"`, `"path": "old", "path"`, 1), `duplicate key "path"`, false},
	} {
		r := importText(c.text)
		if got := importReport(t, r); !strings.Contains(got, c.want) || !c.refused && len(r.Refused) > 0 {
			t.Errorf("%s: got\n%s\nwant %q", name, got, c.want)
		}
	}
}
