name: contoso
zone: gtm.example.com
nameServers: [{name: ns1.example.net}, {name: ns2.example.net}]
geo: {learn: true}
backends:
  - {name: a, url: "https://a.example.com", httpVersion: 2}
  - {name: b, url: "https://b.example.com", httpVersion: 3}
  - {name: c, url: "https://c.example.com", emptyAnswer: drian}
  - {name: d, url: "https://d.example.com", emptyAnswer: forget}
