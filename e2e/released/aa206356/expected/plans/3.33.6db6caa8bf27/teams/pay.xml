<policies>
  <inbound>
    <base />
    <choose>
      <when condition="@(context.Request.Url.Path == "/team")">
        <return-response><set-status code="200" /><set-body>from the policy in teams/pay.xml</set-body></return-response>
      </when>
    </choose>
  </inbound>
</policies>
