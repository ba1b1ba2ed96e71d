profiles:
  - {name: search, trafficRoutingMethod: Priority, steering: apply, endpoints: [{name: a, target: 127.77.0.43, alwaysServe: Enabled}]}
apis:
  - {name: search, path: /search, backend: sticky-1, policies: {file: search.xml}}
