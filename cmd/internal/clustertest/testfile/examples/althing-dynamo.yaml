# Althing's Dynamo-style store, through the Redis protocol: it keeps accepting writes, and loses no element of a set.
name: althing-dynamo

nodes:
  - count: 5
    run: >-
      {{.Althing}} serve --name {{.Name}} --data-dir data
      --listen-client-urls http://0.0.0.0:2379 --advertise-client-urls http://{{.Address}}:2379
      --listen-peer-urls http://0.0.0.0:2380 --initial-advertise-peer-urls http://{{.Address}}:2380
      --initial-cluster {{peers "{name}=http://{address}:2380"}}
      --protocol dynamo --listen-redis-urls redis://0.0.0.0:6379
    ready: {port: 6379}

client:
  type: redis

workload:
  type: set
  rate: 100

duration: 50s
settle: 10s  # Hinted handoff must finish before a missing element counts as lost.
faults:
  - {type: partition, shape: majority, duration: 8s}
  - {type: kill, target: minority, duration: 6s}
  - {type: pause, duration: 6s}
