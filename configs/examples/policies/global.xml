<policies>
    <inbound>
        <include-fragment fragment-id="correlation" />
    </inbound>
    <backend>
        <forward-request timeout="30" />
    </backend>
    <outbound />
    <on-error />
</policies>
