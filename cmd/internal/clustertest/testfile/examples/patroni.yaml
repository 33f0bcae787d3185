# Does a failover of Patroni lose commits? With asynchronous replication, its default, it does. With
# "--set synchronous=true", which also turns on strict mode, it does not.
#
# Needs Patroni, PostgreSQL and etcd (Debian: patroni python3-etcd postgresql etcd-server).
name: patroni
vars:
  synchronous: false

nodes:
  - name: etcd
    auxiliary: true
    run: etcd --data-dir data --listen-client-urls http://0.0.0.0:2379 --advertise-client-urls http://{{.Address}}:2379
    ready: {port: 2379}

  - name: pg
    count: 3
    user: postgres
    files:
      patroni.yaml: |
        scope: test
        name: {{.Name}}
        restapi: {listen: "0.0.0.0:8008", connect_address: "{{.Address}}:8008"}
        etcd3: {host: "{{address "etcd1"}}:2379"}
        watchdog: {mode: "off"}
        bootstrap:
          initdb: [no-sync]
          dcs:
            ttl: 20
            loop_wait: 2
            retry_timeout: 5
            synchronous_mode: {{.Vars.synchronous}}
            synchronous_mode_strict: {{.Vars.synchronous}}
            postgresql: {use_pg_rewind: true}
        postgresql:
          listen: 0.0.0.0:5432
          connect_address: {{.Address}}:5432
          data_dir: {{.Dir}}/data
          pgpass: {{.Dir}}/pgpass
          parameters: {unix_socket_directories: "{{.Dir}}"}
          pg_hba: [local all all trust, host all all all trust, host replication all all trust]
          authentication:
            superuser: {username: postgres}
            replication: {username: replicator}
    run: |
      PATH=$PATH:$(ls -d /usr/lib/postgresql/*/bin | tail -1)
      patroni patroni.yaml
    ready:
      command: pg_isready --host localhost
      timeout: 90s

client:
  type: postgres

workload:
  type: set

duration: 50s
interval: 8s
faults:
  - {type: partition, target: primary, duration: 30s}
