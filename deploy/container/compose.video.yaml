# Adds the media server to compose.yaml: docs/operating/video.md.
x-gateway: &gateway
  environment: {SPACEGRID_VIDEO__HOST: 127.0.0.1}

services:
  node-1: *gateway
  node-2: *gateway
  node-3: *gateway

  video:
    image: spacegrid-video
    read_only: true
    cap_drop: [ALL]
    security_opt: ["no-new-privileges:true"]
    restart: on-failure
    depends_on:
      secrets: {condition: service_completed_successfully}
    command:
      - video
      - --data-dir=/var/lib/spacegrid
      - --url=http://node-1:7700,http://node-2:7700,http://node-3:7700
      - --identity-key=/secrets/identity.key
    environment: {SPACEGRID_VIDEO__HOST: 127.0.0.1, SPACEGRID_VIDEO__LISTEN: 0.0.0.0}
    ports:
      - 127.0.0.1:8889:8889
      - 127.0.0.1:8189:8189
      - 127.0.0.1:8189:8189/udp
      - 127.0.0.1:8888:8888
      - 127.0.0.1:9996:9996
      - 127.0.0.1:1935:1935
    volumes: ["secrets:/secrets:ro", "recordings:/var/lib/spacegrid"]

volumes:
  recordings:
