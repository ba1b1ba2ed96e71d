<policies>
  <inbound>
    <return-response><set-status code="200" /><set-body>from the policy in alone-teams/search.xml</set-body></return-response>
  </inbound>
</policies>
