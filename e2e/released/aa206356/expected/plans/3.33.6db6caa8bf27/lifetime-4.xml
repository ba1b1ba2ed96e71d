<policies>
  <inbound>
    <base />
    <quota-by-key calls="4" renewal-period="0" counter-key="lifetime" increment-condition="@(context.Response.StatusCode == 418)" />
  </inbound>
</policies>
