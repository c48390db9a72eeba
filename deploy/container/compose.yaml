# On a node: docker compose up -d node. On the third host: docker compose up -d witness.
# Both read /etc/solovip/solovip.conf of their host.

x-solovip: &solovip
  image: solovip
  build:
    context: ../..
    dockerfile: deploy/container/Containerfile
  # Virtual addresses belong to the host, and a node finds itself by the host's addresses.
  network_mode: host
  restart: unless-stopped
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]
  volumes:
    - /etc/solovip:/etc/solovip:ro
    # A node that starts cleans up what its predecessor left, and needs both directories for that.
    - /run/solovip:/run/solovip
    - /var/lib/solovip:/var/lib/solovip
  healthcheck:
    test: [CMD, /usr/bin/solovip, status, --alive]
    interval: 10s

services:
  node:
    <<: *solovip
    command: [node]
    # Addresses and nftables; adverts and ARP; code that stays in memory when the disk stalls.
    # Scripts that run as other users also need SETUID, SETGID and KILL.
    cap_add: [NET_ADMIN, NET_RAW, IPC_LOCK]
    # Time to hand the addresses over: more than the guarded services take to stop.
    stop_grace_period: 60s

  witness:
    <<: *solovip
    command: [witness]
