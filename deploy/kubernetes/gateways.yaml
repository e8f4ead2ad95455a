# The backend of your ingress or load balancer, which must pass WebSockets on, accept bodies of 25 MB, and choose the pod by a
# hash of the client's address. docs/operating/deploy.md has all requirements.
apiVersion: v1
kind: Service
metadata:
  name: spacegrid
  labels: {app: spacegrid-gateway}
spec:
  selector: {app: spacegrid-gateway}
  ports:
    - {name: http, port: 80, targetPort: http}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: spacegrid-gateway
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {app: spacegrid-gateway}
---
# Needs an adapter that gives Kubernetes the metrics of Prometheus, such as prometheus-adapter. Delete it if the grid's own
# autoscaler scales the gateways (`grid scale set --gateways-max`): the two would undo each other's changes.
apiVersion: autoscaling/v2
kind: HorizontalPodAutoscaler
metadata:
  name: spacegrid-gateway
spec:
  scaleTargetRef: {apiVersion: apps/v1, kind: Deployment, name: spacegrid-gateway}
  minReplicas: 2
  maxReplicas: 50
  metrics:
    - type: Pods
      pods:
        metric: {name: gateway_connections}
        target: {type: AverageValue, averageValue: "10000"}
  behavior:
    # Each gateway that goes sends its clients to the others.
    scaleDown:
      stabilizationWindowSeconds: 900
      policies:
        - {type: Pods, value: 1, periodSeconds: 60}
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: spacegrid-gateway
spec:
  # With one gateway, an eviction would close the shop. Each `kubectl apply` resets the size: once an autoscaler works, delete
  # this line, here and with `kubectl apply edit-last-applied`.
  replicas: 2
  selector:
    matchLabels: {app: spacegrid-gateway}
  strategy:
    rollingUpdate: {maxUnavailable: 0, maxSurge: 1}
  template:
    metadata:
      labels: {app: spacegrid-gateway}
    spec:
      # The pause below, and the 16 s that a planned stop takes at most.
      terminationGracePeriodSeconds: 30
      automountServiceAccountToken: false
      # Their variables begin with SPACEGRID_, as those of settings do.
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 10001
        runAsGroup: 10001
        fsGroup: 10001
        seccompProfile: {type: RuntimeDefault}
      topologySpreadConstraints:
        - topologyKey: topology.kubernetes.io/zone
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: {app: spacegrid-gateway}
        - topologyKey: kubernetes.io/hostname
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: {app: spacegrid-gateway}
      containers:
        - name: gateway
          image: spacegrid
          args:
            - gateway
            - --nodes=spacegrid-nodes:7801
            - --listen=0.0.0.0:7700
            - --gateway-dir=/var/lib/spacegrid/gateway
            - --config=/etc/spacegrid/spacegrid.toml
            - --certs=/secrets
            - --ticket-key=/secrets/ticket.key
            - --identity-public-key=/secrets/identity.pub
          env:
            # audit.log is deleted with the pod, so its records also go to the container's log. Collect that log.
            - {name: RUST_LOG, value: "info,openraft=error,audit=info"}
          ports:
            - {name: http, containerPort: 7700}
          lifecycle:
            # Until no proxy sends new clients here any more.
            preStop:
              exec: {command: [sleep, "5"]}
          startupProbe:
            httpGet: {path: /health, port: http}
            periodSeconds: 2
            failureThreshold: 60
          readinessProbe:
            httpGet: {path: /ready, port: http}
            periodSeconds: 1
            timeoutSeconds: 2
          livenessProbe:
            httpGet: {path: /health, port: http}
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          resources:
            requests: {cpu: "1", memory: 1Gi}
            limits: {memory: 2Gi}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: data, mountPath: /var/lib/spacegrid}
            - {name: settings, mountPath: /etc/spacegrid, readOnly: true}
            - {name: secrets, mountPath: /secrets, readOnly: true}
      volumes:
        - name: data
          emptyDir: {}
        - name: settings
          configMap: {name: spacegrid}
        - name: secrets
          secret: {secretName: spacegrid-gateways, defaultMode: 0440}
