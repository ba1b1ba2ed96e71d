# yaml-language-server: $schema=../schema/service.json
# Notification receivers. Store each secret once, on any node:
#   meridian secret set slack-ops < url-of-the-webhook
name: contoso
zone: gtm.example.com
nameServers:
  - {name: ns1.gtm.example.com, addresses: [203.0.113.10]}
  - {name: ns2.gtm.example.com, addresses: [198.51.100.7]}
locations:
  - {name: West US 2, primary: true, gateways: [{name: us-1, addresses: [203.0.113.20]}]}
  - {name: West Europe, gateways: [{name: eu-1, addresses: [198.51.100.20]}]}
notifications:
  - {name: ops, type: Slack, secret: slack-ops}                                  # all events
  - {name: europe, type: Teams, secret: teams-europe, events: [verdicts, drills], locations: [West Europe]}
  - {name: on-call, type: PagerDuty, secret: pagerduty-key}                      # health status changes and problems
  - {name: tickets, type: Webhook, url: "https://tickets.example.com/meridian", secret: tickets-key}
