# Which anomalies does an isolation level of PostgreSQL allow? At read committed, its default, transactions are not
# serializable. With "--set isolation=serializable" they are, also across crashes.
#
# Needs PostgreSQL (Debian: postgresql).
name: postgres
vars:
  isolation: read-committed

nodes:
  - name: pg
    user: postgres
    setup:
      - |
        PATH=$PATH:$(ls -d /usr/lib/postgresql/*/bin | tail -1)
        initdb --pgdata data --username postgres --auth trust --no-sync
        echo "host all all samenet trust" >> data/pg_hba.conf
    run: |
      PATH=$PATH:$(ls -d /usr/lib/postgresql/*/bin | tail -1)
      postgres -D data -h '*' -k '' -c deadlock_timeout=50ms
    ready: {port: 5432}

client:
  type: postgres
  isolation: "{{.Vars.isolation}}"

workload:
  type: list-append
  consistency: serializable
  rate: 400

duration: 20s
faults:
  - {type: kill, duration: 2s}
