apiVersion: v1
kind: Namespace
metadata: {name: edge}
---
# The user "throttled" may scale, but gets status 429 while one of its requests is running.
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata: {name: throttled}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: scale-gateway}
subjects: [{apiGroup: rbac.authorization.k8s.io, kind: User, name: throttled}]
---
apiVersion: flowcontrol.apiserver.k8s.io/v1
kind: PriorityLevelConfiguration
metadata: {name: nothing}
spec:
  type: Limited
  limited: {nominalConcurrencyShares: 0, lendablePercent: 0, borrowingLimitPercent: 0, limitResponse: {type: Reject}}
---
apiVersion: flowcontrol.apiserver.k8s.io/v1
kind: FlowSchema
metadata: {name: throttled}
spec:
  priorityLevelConfiguration: {name: nothing}
  matchingPrecedence: 2
  rules:
    - subjects: [{kind: User, user: {name: throttled}}]
      resourceRules: [{verbs: ["*"], apiGroups: ["*"], resources: ["*"], clusterScope: true, namespaces: ["*"]}]
