<policies>
  <inbound>
    <base />
    <quota calls="3" renewal-period="0" />
  </inbound>
</policies>
