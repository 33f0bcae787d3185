# Are etcd's reads linearizable? By default they are. With "--set reads=serializable", a member answers from its own
# copy, and one that is partitioned returns stale values.
#
# Needs etcd (Debian: etcd-server).
name: etcd
vars:
  reads: linearizable

nodes:
  - name: etcd
    count: 3
    run: >-
      etcd --name {{.Name}} --data-dir data
      --listen-client-urls http://0.0.0.0:2379 --advertise-client-urls http://{{.Address}}:2379
      --listen-peer-urls http://0.0.0.0:2380 --initial-advertise-peer-urls http://{{.Address}}:2380
      --initial-cluster {{peers "{name}=http://{address}:2380"}}
    ready: {port: 2379}

client:
  type: etcd
  reads: "{{.Vars.reads}}"

workload:
  type: register

duration: 50s
faults:
  - {type: partition, target: primary, duration: 8s}
  - {type: kill, target: primary, duration: 6s}
  - {type: pause, duration: 6s}
