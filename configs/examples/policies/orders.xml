<policies>
    <inbound>
        <base />
        <set-header name="X-Served-In" exists-action="override">
            <value>@(context.Deployment.Region)</value>
        </set-header>
        <choose>
            <when condition="@("West Europe".Equals(context.Deployment.Region, StringComparison.OrdinalIgnoreCase))">
                <set-header name="X-Partner-Key" exists-action="override">
                    <value>{{partner-key}}</value>
                </set-header>
            </when>
        </choose>
    </inbound>
    <backend>
        <retry condition="@(context.Response.StatusCode >= 500)" count="1" interval="0" first-fast-retry="true">
            <forward-request timeout="10" buffer-request-body="true" />
        </retry>
    </backend>
    <outbound>
        <base />
    </outbound>
    <on-error>
        <base />
    </on-error>
</policies>
