# Install as /etc/patroni/config.yml on db1 and db2, for the user postgres alone. Change the three passwords.
scope: db

etcd3:
  hosts: 10.0.0.13:2379
  protocol: https
  cacert: /etc/patroni/tls/ca.pem
  cert: /etc/patroni/tls/host.pem
  key: /etc/patroni/tls/host-key.pem

restapi:
  # solovip asks at 127.0.0.1. Reading needs no password.
  listen: 0.0.0.0:8008
  authentication:
    username: patroni
    password: change-me-1

# This counts only at the first start of the cluster. Later, use `patronictl edit-config`.
bootstrap:
  dcs:
    # Patroni's defaults. The other node is promoted up to ttl seconds after the leader has died.
    ttl: 30
    loop_wait: 10
    retry_timeout: 10
    postgresql:
      use_pg_rewind: true
  initdb:
    - encoding: UTF8
    - data-checksums

postgresql:
  # All addresses, because the virtual one comes after PostgreSQL has started.
  listen: 0.0.0.0:5432
  bin_dir: /usr/lib/postgresql/15/bin
  data_dir: /var/lib/postgresql/patroni
  use_unix_socket: true
  parameters:
    unix_socket_directories: /var/run/postgresql
  authentication:
    superuser:
      username: postgres
      password: change-me-2
    replication:
      username: replicator
      password: change-me-3
  pg_hba:
    - local all all peer
    - host replication replicator 127.0.0.1/32 scram-sha-256
    - host all all 10.0.0.0/24 scram-sha-256
    - host replication replicator 10.0.0.0/24 scram-sha-256
