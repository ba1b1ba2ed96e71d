package admin

import (
	"context"
	"net/http"

	"meridian/admin/api"
)

func (r *routes) addDNSSEC() {
	keys := r.sources.DNSSEC
	add(r, spec{
		method: http.MethodGet, path: "/v1/dnssec", id: "getDNSSEC", summary: "Get the DNSSEC status of all zones",
		detail: "Private keys are never returned.",
	}, func(ctx context.Context, _ *struct{}) (api.DNSSEC, error) { return keys.DNSSEC(ctx) })
	order(r, spec{
		method: http.MethodPost, path: "/v1/dnssec/rollover", id: "startKeyRollover", summary: "Start a DNSSEC key rollover", role: api.Admin,
		detail: "The old key keeps signing until the parent zone has replaced its DS record and that record has expired from caches.",
	}, func(in *orderOf[api.DNSSECRollover]) ordered[api.Change] {
		return keyChange(in.Body.Reason, withArg(keys.StartRollover, in.Body.Zone))
	})
	order(r, spec{
		method: http.MethodPost, path: "/v1/dnssec/keys", id: "importKeys", summary: "Import DNSSEC keys", role: api.Admin,
		detail: "If the zone already has keys, this starts a rollover to the imported ones.",
	}, func(in *orderOf[api.DNSSECImport]) ordered[api.Change] {
		return keyChange(in.Body.Reason, withArg(keys.ImportKeys, []api.DNSSECKeyFiles(in.Body.Keys)))
	})
	order(r, spec{
		method: http.MethodPost, path: "/v1/dnssec/rollover/cancel", id: "cancelKeyRollover", summary: "Cancel a DNSSEC key rollover", role: api.Admin,
		detail: "The previous key becomes current again. The new key keeps signing while resolvers may depend on it.",
	}, func(in *orderOf[api.DNSSECRollover]) ordered[api.Change] {
		return keyChange(in.Body.Reason, withArg(keys.CancelRollover, in.Body.Zone))
	})
	order(r, spec{
		method: http.MethodPost, path: "/v1/dnssec/ds", id: "confirmDS", summary: "Confirm the DS record of a zone", role: api.Admin,
		detail: "Use this if the primary cannot check the parent zone. A wrong confirmation can make validation fail.",
	}, func(in *orderOf[api.DSConfirmation]) ordered[api.Change] {
		return keyChange(in.Body.Reason, withArg(keys.ConfirmDS, in.Body))
	})
}

// keyChange describes a change of keys, whose zone and key tag are added to the audit entry.
func keyChange(why api.Reason, do changeFunc[api.Change]) ordered[api.Change] {
	audited := func(ctx context.Context, t api.ChangeOptions) (api.Change, error) {
		c, err := do(ctx, t)
		if entry := auditOf(ctx); c.Object != "" {
			entry.Target, entry.Set = c.Object, c.Property+"="+c.Value
		}
		return c, err
	}
	return ordered[api.Change]{"dnssec", why.Reason, why.Bypass, audited}
}
