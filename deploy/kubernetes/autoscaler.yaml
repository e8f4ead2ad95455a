# The autoscaler's driver: docs/operating/scaling.md#kubernetes. It changes nothing until `grid scale on`.
apiVersion: v1
kind: ServiceAccount
metadata:
  name: spacegrid-autoscaler
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: spacegrid-autoscaler
rules:
  - apiGroups: [apps]
    resources: [statefulsets, deployments]
    resourceNames: [spacegrid-node, spacegrid-gateway]
    verbs: [get]
  - apiGroups: [apps]
    resources: [statefulsets/scale, deployments/scale]
    resourceNames: [spacegrid-node, spacegrid-gateway]
    verbs: [update]
  # To see why a node has not joined, and whether it was removed.
  - apiGroups: [""]
    resources: [pods]
    verbs: [get]
  # To replace the pod of a removed node that is needed again. List every node up to --nodes-max.
  - apiGroups: [""]
    resources: [pods]
    resourceNames: [spacegrid-node-1, spacegrid-node-2, spacegrid-node-3, spacegrid-node-4, spacegrid-node-5,
      spacegrid-node-6, spacegrid-node-7, spacegrid-node-8, spacegrid-node-9]
    verbs: [delete]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: spacegrid-autoscaler
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: spacegrid-autoscaler}
subjects:
  - {kind: ServiceAccount, name: spacegrid-autoscaler}
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: spacegrid-autoscaler
spec:
  # A second driver does no harm, and is not needed.
  replicas: 1
  selector:
    matchLabels: {app: spacegrid-autoscaler}
  template:
    metadata:
      labels: {app: spacegrid-autoscaler}
    spec:
      serviceAccountName: spacegrid-autoscaler
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 10001
        runAsGroup: 10001
        fsGroup: 10001
        seccompProfile: {type: RuntimeDefault}
      containers:
        - name: driver
          image: spacegrid
          args:
            - scale
            - kubernetes
            - --url=https://spacegrid-node-1.spacegrid-nodes:7743,https://spacegrid-node-2.spacegrid-nodes:7743,https://spacegrid-node-3.spacegrid-nodes:7743
            - --ca-file=/secrets/ca.crt
            # Every node's certificate has this name.
            - --tls-server-name=nodes.spacegrid
            - --admin-token-file=/secrets/admin.token
          resources:
            requests: {cpu: 10m, memory: 64Mi}
            limits: {memory: 256Mi}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: secrets, mountPath: /secrets, readOnly: true}
      volumes:
        - name: secrets
          secret:
            secretName: spacegrid-nodes
            defaultMode: 0440
            items:
              - {key: admin.token, path: admin.token}
              - {key: ca.crt, path: ca.crt}
