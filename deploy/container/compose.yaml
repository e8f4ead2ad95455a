# Three nodes and their database on one machine: docs/start/install.md. Elsewhere each node has a machine of its own.
# A plain `up` replaces all nodes at once. To upgrade, run `up --detach --no-deps --wait node-N` for one node at a time.
name: spacegrid

x-node: &node
  image: spacegrid
  read_only: true
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]
  restart: on-failure
  # One for each client, and those of the log.
  ulimits: {nofile: 524288}
  # A planned stop takes up to 16 s.
  stop_grace_period: 30s
  depends_on:
    secrets: {condition: service_completed_successfully}
  entrypoint:
    - bash
    - -c
    - >-
      exec grid node --node-id="$$N" --grid-id=${GRID_ID:-6f0e2d52-3a5c-4c8e-9b58-1f2d3c4b5a69}
      --members=1=node-1:7801,2=node-2:7801,3=node-3:7801 --raft-listen=0.0.0.0:7801 --gateway-listen=0.0.0.0:7700
      --public-url="http://127.0.0.1:$$((7699 + N))" --node-dir=/var/lib/spacegrid/node --certs=/secrets/certs
      --ticket-key=/secrets/ticket.key --identity-key=/secrets/identity.key --audit-key=/secrets/audit.key
      --admin-token-file=/secrets/admin.token --backup-dir=/var/lib/spacegrid/backups

x-settings: &settings
  DATABASE_URL: postgres://spacegrid:${POSTGRES_PASSWORD}@database/spacegrid
  SPACEGRID_GATEWAY__IDENTITY__MODE: token

services:
  # Makes the grid's keys and certificates at the first start.
  secrets:
    image: spacegrid
    volumes: ["secrets:/secrets"]
    entrypoint:
      - bash
      - -euc
      - |
        cd /secrets
        [[ ! -e made ]] || exit 0
        for key in ticket.key identity.key audit.key admin.token; do
            od -An -tx1 -N32 /dev/urandom | tr -d ' \n' >$$key
            chmod 600 $$key
        done
        grid certs create-ca --dir certs
        for n in 1 2 3; do grid certs create-node --name node-$$n --address node-$$n --dir certs; done
        # Also writes the public key, which others need to check such tokens.
        grid --data-dir . token issue --user 11111111-1111-4111-8111-111111111111 --roles host >/dev/null
        touch made

  database:
    image: docker.io/library/postgres:17
    environment:
      POSTGRES_USER: spacegrid
      POSTGRES_PASSWORD: ${POSTGRES_PASSWORD:?choose one, here or in .env}
    volumes: ["database:/var/lib/postgresql/data"]
    restart: on-failure

  node-1:
    <<: *node
    environment: {<<: *settings, N: "1"}
    ports: ["127.0.0.1:7700:7700"]
    volumes: ["secrets:/secrets:ro", "node-1:/var/lib/spacegrid"]
  node-2:
    <<: *node
    environment: {<<: *settings, N: "2"}
    ports: ["127.0.0.1:7701:7700"]
    volumes: ["secrets:/secrets:ro", "node-2:/var/lib/spacegrid"]
  node-3:
    <<: *node
    environment: {<<: *settings, N: "3"}
    ports: ["127.0.0.1:7702:7700"]
    volumes: ["secrets:/secrets:ro", "node-3:/var/lib/spacegrid"]

volumes:
  secrets:
  database:
  node-1:
  node-2:
  node-3:
