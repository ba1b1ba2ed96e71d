<policies>
  <inbound>
    <base />
    <quota-by-key calls="3" renewal-period="0" counter-key="lifetime" />
  </inbound>
</policies>
