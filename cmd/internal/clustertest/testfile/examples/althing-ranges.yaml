# Althing sharded into ranges, with more members than replicas: transactions across ranges are strictly serializable.
name: althing-ranges

nodes:
  - count: 5
    run: >-
      {{.Althing}} serve --name {{.Name}} --data-dir data
      --listen-client-urls http://0.0.0.0:2379 --advertise-client-urls http://{{.Address}}:2379
      --listen-peer-urls http://0.0.0.0:2380 --initial-advertise-peer-urls http://{{.Address}}:2380
      --initial-cluster {{peers "{name}=http://{address}:2380"}}
      --ranges 1
    ready:
      # The first node splits the ranges among the workload's keys.
      command: |
        {{.Althing}} ranges{{if eq .Index 1}}
        for digit in 2 3 4 6; do {{.Althing}} ranges split --wait althing-test/list$digit; done{{end}}

client:
  type: etcd

workload:
  type: list-append
  consistency: strict-serializable

duration: 50s
interval: 4s
faults:
  - {type: partition, shape: majority, duration: 6s}
  - {type: partition, shape: bridge, duration: 6s}
  - {type: pause, duration: 5s}
  - {type: kill, target: minority, duration: 5s}
