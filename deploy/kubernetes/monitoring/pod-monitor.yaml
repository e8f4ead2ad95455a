apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  name: spacegrid
spec:
  selector:
    matchExpressions:
      - {key: app, operator: In, values: [spacegrid-node, spacegrid-gateway]}
  podMetricsEndpoints:
    - port: http
      interval: 15s
      authorization:
        credentials: {name: spacegrid-gateways, key: metrics.token}
      relabelings:
        # The alerts select this job.
        - {action: replace, targetLabel: job, replacement: spacegrid}
        # A node keeps its name, but not its address.
        - {action: replace, targetLabel: instance, sourceLabels: [__meta_kubernetes_pod_name]}
