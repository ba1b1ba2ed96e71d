<policies><inbound><base /></inbound><outbound><set-header name="X-Region"><value>@(context.Deployment.Region)</value></set-header></outbound></policies>
