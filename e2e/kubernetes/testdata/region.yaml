# The objects of an empty region. The test replaces the words in capitals.
apiVersion: v1
kind: Namespace
metadata:
  name: REGION
  labels: {pod-security.kubernetes.io/enforce: restricted}
  annotations: {scheduler.alpha.kubernetes.io/node-selector: kubernetes.io/hostname=REGION}
---
apiVersion: v1
kind: Node
metadata:
  name: REGION
  labels: {kubernetes.io/hostname: REGION}
status:
  capacity: {cpu: 8, memory: 16Gi, pods: 110}
---
apiVersion: v1
kind: PersistentVolume
metadata: {name: REGION-0}
spec:
  accessModes: [ReadWriteOnce]
  capacity: {storage: 10Gi}
  local: {path: DIRECTORY/REGION-0}
  nodeAffinity: {required: {nodeSelectorTerms: [{matchExpressions: [{key: kubernetes.io/hostname, operator: Exists}]}]}}
---
apiVersion: v1
kind: PersistentVolume
metadata: {name: REGION-1}
spec:
  accessModes: [ReadWriteOnce]
  capacity: {storage: 10Gi}
  local: {path: DIRECTORY/REGION-1}
  nodeAffinity: {required: {nodeSelectorTerms: [{matchExpressions: [{key: kubernetes.io/hostname, operator: Exists}]}]}}
