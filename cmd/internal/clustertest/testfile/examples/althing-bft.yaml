# Althing with a Byzantine fault-tolerant protocol: its registers are linearizable. "--set protocol=hotstuff" and
# "--set protocol=tendermint" test the other two.
name: althing-bft
vars:
  protocol: pbft

nodes:
  - count: 4
    # All nodes of a group are set up before the first one starts, so each knows the keys of all.
    setup:
      - echo {{.Name}}=$({{.Althing}} keys new signing.key) > {{.Shared}}/{{.Name}}.public
    run: >-
      {{.Althing}} serve --name {{.Name}} --data-dir data
      --listen-client-urls http://0.0.0.0:2379 --advertise-client-urls http://{{.Address}}:2379
      --listen-peer-urls http://0.0.0.0:2380 --initial-advertise-peer-urls http://{{.Address}}:2380
      --initial-cluster {{peers "{name}=http://{address}:2380"}}
      --protocol {{.Vars.protocol}} --signing-key signing.key --member-keys $(cat {{.Shared}}/*.public | paste -sd,)
    ready: {port: 2379}

client:
  type: etcd

workload:
  type: register
  rate: 100

duration: 50s
faults:
  - {type: partition, target: primary, duration: 8s}
  - {type: kill, target: primary, duration: 6s}
  - {type: pause, duration: 6s}
