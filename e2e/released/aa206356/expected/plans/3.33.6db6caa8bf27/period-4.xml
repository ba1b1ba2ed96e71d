<policies>
  <inbound>
    <base />
    <quota-by-key calls="4" renewal-period="2000000000" first-period-start="2026-01-01T00:00:00Z" counter-key="period" increment-condition="@(context.Response.StatusCode == 418)" />
  </inbound>
</policies>
