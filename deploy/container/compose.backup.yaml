# Adds hourly backups of the grid and daily dumps of the database to compose.yaml: docs/operating/deploy.md#backups-and-the-console.
x-node: &node
  environment:
    SPACEGRID_BACKUP__DESTINATION: /backups
    SPACEGRID_BACKUP__RECIPIENTS: '["${BACKUP_RECIPIENT:?the public key from grid backup keygen}"]'
  volumes:
    - type: bind
      source: ${BACKUP_DIR:?a mounted directory of another machine}/grid
      target: /backups
      # A share that is not mounted must not become a local directory.
      bind: {create_host_path: false}

services:
  node-1: *node
  node-2: *node
  node-3: *node

  # Keeps one dump for each day of the week. The dumps are not encrypted.
  database-dump:
    image: docker.io/library/postgres:17
    user: "10001:10001"
    init: true
    read_only: true
    cap_drop: [ALL]
    security_opt: ["no-new-privileges:true"]
    restart: on-failure
    depends_on: [database]
    environment: {PGHOST: database, PGUSER: spacegrid, PGPASSWORD: "${POSTGRES_PASSWORD}"}
    working_dir: /dumps
    entrypoint:
      - bash
      - -euc
      - |
        umask 077
        while sleep 60; do
            # A restart does not repeat the dump, so an emptied database cannot replace today's.
            file=$$(date +%A).dump
            [[ -z $$(find . -name $$file -mtime -2) ]] || continue
            pg_dump --format=custom --file=unfinished
            mv unfinished $$file
        done
    healthcheck:
      test: [CMD-SHELL, "find /dumps -name '*.dump' -mmin -1560 | grep -q ."]
      start_period: 1h
    volumes:
      - type: bind
        source: ${BACKUP_DIR}/database
        target: /dumps
        bind: {create_host_path: false}
