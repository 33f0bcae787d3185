# Does a failover of Redis Sentinel lose data? Yes: an isolated primary keeps acknowledging writes, and discards them
# when it rejoins as a replica.
#
# Needs redis-server (Debian: redis-server).
name: redis-sentinel

nodes:
  - name: redis
    count: 3
    files:
      redis.conf: |
        protected-mode no
        appendonly yes
        repl-diskless-sync-delay 0
        {{if ne .Index 1}}replicaof {{address "redis1"}} 6379{{end}}
      sentinel.conf: |
        sentinel monitor main {{address "redis1"}} 6379 2
        sentinel down-after-milliseconds main 2000
        sentinel failover-timeout main 3000
    run:
      - redis-server redis.conf
      - redis-server sentinel.conf --sentinel
    ready:
      # A failover needs Sentinels that know both replicas and each other.
      command: |
        redis-cli -p 26379 info sentinel | grep 'slaves=2,sentinels=3'

client:
  type: redis
  sentinel: main

workload:
  type: set

duration: 35s
faults:
  - {type: partition, target: primary, duration: 20s}
