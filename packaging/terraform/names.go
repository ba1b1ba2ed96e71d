package main

import (
	"context"

	"github.com/hashicorp/terraform-plugin-framework/diag"
	"github.com/hashicorp/terraform-plugin-go/tftypes"

	"meridian/admin/api"
	"meridian/internal/network/dnswire"
)

// warnRelativeNames warns about the host names in a record set that the zone will be appended to.
// Terraform plans again before it applies, when the values of other resources are known.
func (c *cluster) warnRelativeNames(ctx context.Context, config tftypes.Value, diags *diag.Diagnostics) {
	zones, err := c.zones(ctx)
	if err != nil {
		return // new resources can be planned without a connection
	}
	elements, _ := as[[]tftypes.Value](attributeValue(config, "values"))
	var values []string
	for _, e := range elements {
		if value, _ := as[string](e); value != "" {
			values = append(values, value)
		}
	}
	for _, text := range dnswire.RelativeNameWarnings(attributeText(config, "name"), attributeText(config, "type"), values, zones) {
		// Terraform shows only the first of several warnings with one summary.
		diags.AddWarning("The zone is appended to a name in "+attributeText(config, "name")+":"+attributeText(config, "type"), text)
	}
}

// zones returns the zone of the service, followed by the other served zones. It asks only once.
func (c *cluster) zones(ctx context.Context) ([]dnswire.Name, error) {
	c.served.Do(func() {
		if c.client == nil {
			c.served.err = errNotConfigured
			return
		}
		c.served.zones, c.served.err = c.readZones(ctx)
	})
	return c.served.zones, c.served.err
}

func (c *cluster) readZones(ctx context.Context) ([]dnswire.Name, error) {
	status, err := call(ctx, c, c.client.Status)
	if err != nil {
		return nil, err
	}
	main, err := dnswire.ParseName(status.Zone)
	if err != nil {
		return nil, err
	}
	zones := []dnswire.Name{main}
	hosts, _ := c.client.Resources(ctx, "hostname", "") // without them, fewer names get a warning
	for _, h := range hosts.Resources {
		if zone, err := dnswire.ParseHostName(h.Name); err == nil && text(h.Value, "dns") == "zone" {
			zones = append(zones, zone)
		}
	}
	return zones, nil
}

// isOwnWarning reports whether the provider has already given a finding's warning in the plan.
func isOwnWarning(f api.Finding) bool { return f.Rule == "relative_name" }
