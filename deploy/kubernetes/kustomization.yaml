# kubectl apply -k deploy/kubernetes, after the secrets were made: docs/start/install.md. Kubernetes 1.28 or newer.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
namespace: spacegrid
resources:
  - namespace.yaml
  - settings.yaml
  - nodes.yaml
  - gateways.yaml
  - network-policy.yaml
  # - autoscaler.yaml    # see docs/operating/scaling.md#kubernetes first
# components: [monitoring]    # needs the Prometheus Operator
images:
  - name: spacegrid
    newName: registry.example/spacegrid
    newTag: "1.1.0"
