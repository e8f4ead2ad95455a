# Limits incoming connections, if the cluster's network plugin enforces policies. Probes and `kubectl port-forward` are not affected.
# Outgoing connections stay open: the database, the backup store and the providers are at addresses that only you know.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: spacegrid-node
spec:
  podSelector:
    matchLabels: {app: spacegrid-node}
  policyTypes: [Ingress]
  ingress:
    - from:
        - podSelector:
            matchLabels: {app: spacegrid-node}
        - podSelector:
            matchLabels: {app: spacegrid-gateway}
      ports: [{port: 7801}]
    - from:
        - podSelector:
            matchLabels: {app: spacegrid-autoscaler}
      ports: [{port: 7743}]
    # The namespace of your Prometheus.
    - from:
        - namespaceSelector:
            matchLabels: {kubernetes.io/metadata.name: monitoring}
      ports: [{port: 7700}]
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: spacegrid-gateway
spec:
  podSelector:
    matchLabels: {app: spacegrid-gateway}
  policyTypes: [Ingress]
  ingress:
    # From anywhere, because a load balancer may be outside the cluster. If your ingress runs in pods, add `from` with its
    # namespace and that of Prometheus: any pod within `trusted_proxies` can claim another client's address.
    - ports: [{port: 7700}]
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: spacegrid-tools
spec:
  podSelector:
    matchExpressions:
      - {key: app, operator: In, values: [spacegrid-autoscaler, spacegrid-restore]}
  policyTypes: [Ingress]
