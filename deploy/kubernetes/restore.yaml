# Restores the grid onto the volume of node 1, and hands the database over to it: docs/operating/recovery.md#kubernetes.
# Apply it by hand, while the StatefulSet does not exist. Never add it to kustomization.yaml.
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  # The StatefulSet uses the claim of this name. Keep the spec equal to its volumeClaimTemplates.
  name: data-spacegrid-node-1
  labels: {app: spacegrid-node}
spec:
  accessModes: [ReadWriteOnce]
  resources:
    requests: {storage: 50Gi}
---
apiVersion: batch/v1
kind: Job
metadata:
  name: spacegrid-restore
spec:
  # A failure needs an operator.
  backoffLimit: 0
  template:
    metadata:
      labels: {app: spacegrid-restore}
    spec:
      restartPolicy: Never
      automountServiceAccountToken: false
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 10001
        runAsGroup: 10001
        fsGroup: 10001
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: {type: RuntimeDefault}
      containers:
        - name: restore
          image: registry.example/spacegrid:1.1.0
          env:
            # The --grid-id of the lost grid, and `latest` or a name from `grid backup list`.
            - {name: OLD_GRID_ID, value: 6f0e2d52-3a5c-4c8e-9b58-1f2d3c4b5a69}
            - {name: BACKUP, value: latest}
          envFrom:
            - secretRef: {name: spacegrid-backup}
          workingDir: /var/lib/spacegrid
          command:
            - bash
            - -euc
            - |
              if [[ -e node ]]; then
                  echo "This volume has a node's data already. To restore anyway, delete the claims of all nodes first." >&2
                  exit 6
              fi
              rm -rf unpacked restored
              trap 'rm -rf unpacked restored/*.key' EXIT
              DATABASE_URL="$(tr -d '\r\n' </secrets/database.url)"
              export DATABASE_URL
              grid backup verify "$BACKUP" --of-grid "$OLD_GRID_ID" --secret-key-file /key/backup.key --unpack unpacked
              grid --data-dir restored restore --backup unpacked --nodes 1 --accept-data-loss
              mv restored/node-1 node
              sync -f node
              echo "Set --grid-id in nodes.yaml to:" && grep -o '"grid_id": *"[^"]*"' restored/grid.json
          resources:
            requests: {cpu: "2", memory: 4Gi}
            # One partition is in memory for each core.
            limits: {cpu: "2", memory: 4Gi}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: data, mountPath: /var/lib/spacegrid}
            - {name: secrets, mountPath: /secrets, readOnly: true}
            - {name: key, mountPath: /key, readOnly: true}
      volumes:
        - name: data
          persistentVolumeClaim: {claimName: data-spacegrid-node-1}
        - name: secrets
          secret: {secretName: spacegrid-nodes, defaultMode: 0440}
        - name: key
          secret: {secretName: spacegrid-restore, defaultMode: 0440}
