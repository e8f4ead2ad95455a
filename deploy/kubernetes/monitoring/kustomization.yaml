# Needs the Prometheus Operator: docs/operating/deploy.md#kubernetes.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
resources:
  - pod-monitor.yaml
