apiVersion: v1
kind: Service
metadata:
  name: spacegrid-nodes
  labels: {app: spacegrid-node}
spec:
  clusterIP: None
  # Nodes find each other before the first of them is ready.
  publishNotReadyAddresses: true
  selector: {app: spacegrid-node}
  ports:
    - {name: nodes, port: 7801}
    - {name: http, port: 7700}
    - {name: https, port: 7743}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: spacegrid-node
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {app: spacegrid-node}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: spacegrid-node
spec:
  serviceName: spacegrid-nodes
  # The number of nodes. A new node joins by itself. To scale down, run `grid node remove N --drain` for the highest N, then
  # lower this. The volume may be kept: see --instance-id below. With autoscaler.yaml, delete this line after the first start.
  replicas: 3
  ordinals: {start: 1}
  # Neither a deletion nor a size that is too low may cost data. A removed node wipes its own volume.
  persistentVolumeClaimRetentionPolicy: {whenDeleted: Retain, whenScaled: Retain}
  # The grid begins when all of its first nodes are there.
  podManagementPolicy: Parallel
  # A build that fails soon after its start stops the rollout. Evictions do not wait for this.
  minReadySeconds: 10
  selector:
    matchLabels: {app: spacegrid-node}
  template:
    metadata:
      labels: {app: spacegrid-node}
    spec:
      # A planned stop takes up to 16 s: others take over what the node leads, and its clients.
      terminationGracePeriodSeconds: 30
      automountServiceAccountToken: false
      # Their variables begin with SPACEGRID_, as those of settings do.
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 10001
        runAsGroup: 10001
        fsGroup: 10001
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: {type: RuntimeDefault}
      topologySpreadConstraints:
        - topologyKey: topology.kubernetes.io/zone
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: {app: spacegrid-node}
        - topologyKey: kubernetes.io/hostname
          maxSkew: 1
          whenUnsatisfiable: DoNotSchedule
          labelSelector:
            matchLabels: {app: spacegrid-node}
      containers:
        - name: node
          image: spacegrid
          args:
            - node
            - --grid-id=6f0e2d52-3a5c-4c8e-9b58-1f2d3c4b5a69    # any UUID of yours; after a restore, the one that it prints
            - --node-id=$(NODE_ID)
            # A removed node stays out while its pod lives. In a new pod it discards its old replicas and joins again.
            - --instance-id=$(POD_UID)
            - --members=1=spacegrid-node-1.spacegrid-nodes:7801,2=spacegrid-node-2.spacegrid-nodes:7801,3=spacegrid-node-3.spacegrid-nodes:7801
            - --peer-address=spacegrid-node-$(NODE_ID).spacegrid-nodes:7801
            - --zone=$(ZONE)
            - --raft-listen=0.0.0.0:7801
            - --gateway-listen=0.0.0.0:7700
            - --node-dir=/var/lib/spacegrid/node
            - --backup-dir=/var/lib/spacegrid/backups
            - --config=/etc/spacegrid/spacegrid.toml
            - --certs=/secrets
            - --ticket-key=/secrets/ticket.key
            - --identity-key=/secrets/identity.key
            - --audit-key=/secrets/audit.key
            - --admin-token-file=/secrets/admin.token
            - --database-url-file=/secrets/database.url
          env:
            - name: NODE_ID
              valueFrom:
                fieldRef: {fieldPath: "metadata.labels['apps.kubernetes.io/pod-index']"}
            - name: POD_UID
              valueFrom:
                fieldRef: {fieldPath: metadata.uid}
            # Empty before Kubernetes 1.35: then replicas are spread over nodes, and not over zones.
            - name: ZONE
              valueFrom:
                fieldRef: {fieldPath: "metadata.labels['topology.kubernetes.io/zone']"}
            # TLS for operators and the autoscaler's driver.
            - {name: SPACEGRID_GATEWAY__TLS__LISTEN, value: "0.0.0.0:7743"}
            - {name: SPACEGRID_GATEWAY__TLS__CERTIFICATE_FILE, value: "/secrets/node-$(NODE_ID).crt"}
            - {name: SPACEGRID_GATEWAY__TLS__KEY_FILE, value: "/secrets/node-$(NODE_ID).key"}
          envFrom:
            # The store and the schedule of backups: docs/operating/deploy.md#backups-and-the-console.
            - secretRef: {name: spacegrid-backup, optional: true}
          ports:
            - {name: nodes, containerPort: 7801}
            - {name: http, containerPort: 7700}
            - {name: https, containerPort: 7743}
          # It may read a long log, or wait for the others, before it answers.
          startupProbe:
            httpGet: {path: /health, port: http}
            periodSeconds: 5
            failureThreshold: 720
          # Rollouts and the disruption budget stop the next node only after this one has all its replicas.
          readinessProbe:
            httpGet: {path: "/ready?replicas", port: http}
            periodSeconds: 2
            timeoutSeconds: 3
            failureThreshold: 2
          livenessProbe:
            httpGet: {path: /health, port: http}
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          resources:
            requests: {cpu: "2", memory: 4Gi}
            limits: {memory: 4Gi}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: data, mountPath: /var/lib/spacegrid}
            - {name: settings, mountPath: /etc/spacegrid, readOnly: true}
            - {name: secrets, mountPath: /secrets, readOnly: true}
      volumes:
        - name: settings
          configMap: {name: spacegrid}
        - name: secrets
          secret: {secretName: spacegrid-nodes, defaultMode: 0440}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: {storage: 50Gi}
