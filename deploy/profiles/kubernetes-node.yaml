# What each pod of deploy/daemonset.yaml shares: see docs/fleet.md.
# Everybody in the mesh can read these sources. To limit that, give each part a line such as "with: [ops]".
node:
  labels: [cluster=kubernetes]
  # Machines come and go, and one that has left is not missed.
  ephemeral: true
  neverKeeper: true
  embedder: builtin
owner: kubernetes
cpuPercent: 25
lowMemory: true
parts:
  # /var/log/containers has only links to these files.
  pods:
    folder: /var/log/pods
    include: [logs]
  disks:
    source: [df, -P, -h, /var/log/pods]
    include: [queries]
