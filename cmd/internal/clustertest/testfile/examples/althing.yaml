# Althing as a single Raft group: its registers are linearizable under every fault. The examples althing-ranges,
# althing-bft and althing-dynamo have the other modes.
name: althing

nodes:
  - count: 3
    run: >-
      {{.Althing}} serve --name {{.Name}} --data-dir data
      --listen-client-urls http://0.0.0.0:2379 --advertise-client-urls http://{{.Address}}:2379
      --listen-peer-urls http://0.0.0.0:2380 --initial-advertise-peer-urls http://{{.Address}}:2380
      --initial-cluster {{peers "{name}=http://{address}:2380"}}
    ready: {port: 2379}

client:
  type: etcd

workload:
  type: register

duration: 65s
interval: 3s
faults:
  - {type: partition, target: primary, duration: 5s}
  - {type: partition, shape: bridge, target: primary, duration: 5s}
  - {type: partition, shape: one-way, target: primary, duration: 5s}
  - {type: loss, percent: 20, duration: 5s}
  - {type: pause, target: primary, duration: 5s}
  - {type: kill, target: primary, duration: 5s}
  - {type: kill, target: all, duration: 1s}
