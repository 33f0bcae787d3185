# Are ZooKeeper's reads linearizable? No: a server answers from its own copy, so one that is partitioned returns stale
# values until it notices. "--set sync=True" calls sync before each read.
#
# This is also the example of an adapter. Needs ZooKeeper and kazoo (Debian: zookeeper python3-kazoo).
name: zookeeper
vars:
  sync: "False"

nodes:
  - name: zk
    count: 3
    files:
      data/myid: "{{.Index}}"
      zoo.cfg: |
        dataDir={{.Dir}}/data
        clientPort=2181
        tickTime=1000
        initLimit=10
        syncLimit=3
        admin.enableServer=false
        {{peers "server.{index}={address}:2888:3888" "\n"}}
    run: >-
      java -Xmx256m -XX:-UsePerfData -cp /usr/share/java/zookeeper.jar:/usr/share/java/slf4j-simple.jar
      org.apache.zookeeper.server.quorum.QuorumPeerMain zoo.cfg
    ready: {port: 2181}
    primary: |
      bash -c 'exec 3<>/dev/tcp/localhost/2181; echo srvr >&3; grep "Mode: leader" <&3'

client:
  type: adapter
  command: /usr/bin/python3 adapter.py
  files:
    adapter.py: |
      import json, sys
      from kazoo.client import KazooClient
      from kazoo.exceptions import BadVersionError, NodeExistsError, NoNodeError

      def read(path):
          if {{.Vars.sync}}:
              zk.sync(path)
          try:
              value, stat = zk.get(path)
              return int(value), stat.version
          except NoNodeError:
              return None, None

      def execute(f, path, value):
          if f == "read":
              return {"type": "ok", "value": read(path)[0]}
          if f == "write":
              try:
                  zk.create(path, b"%d" % value)
              except NodeExistsError:
                  zk.set(path, b"%d" % value)
              return {"type": "ok"}
          current, version = read(path)  # cas
          if current != value[0]:
              return {"type": "fail"}
          try:
              zk.set(path, b"%d" % value[1], version)
              return {"type": "ok"}
          except BadVersionError:
              return {"type": "fail"}

      for line in sys.stdin:
          op = json.loads(line)
          try:
              if op["f"] == "open":
                  zk = KazooClient(op["node"]["address"])
                  zk.start(op["timeout"])
                  reply = {"type": "ok"}
              else:
                  reply = execute(op["f"], "/" + op["key"], op["value"])
          except Exception as e:  # The operation may still take effect.
              reply = {"type": "info", "error": repr(e)}
          print(json.dumps(reply), flush=True)

workload:
  type: register

duration: 40s
faults:
  - {type: partition, target: primary, duration: 8s}
  - {type: partition, target: secondary, duration: 8s}
