# What a Linux server shares: see docs/cluster.md. Copy this file to change it.
# Everybody in the mesh can read these sources. To limit that, give each part a line such as "with: [ops]".
# The account needs the group adm to read the system's logs and its journal.
node:
  # A server should not store the mesh's queues.
  neverKeeper: true
  # Logs are matched by words. Remove this line if the hosts also run agents or share documents.
  embedder: builtin
cpuPercent: 25
lowMemory: true
parts:
  logs:
    folder: /var/log
    include: [logs]
    # Binary files, and those that only root can read.
    exclude: [/journal/, /private/, /sa/, /sysstat/, /btmp*, /wtmp*, /faillog, /lastlog*, /tallylog]
  journal:
    source: [journalctl, --no-pager, --output=short-iso, "--since=@{since:unix}", "--until=@{until:unix}"]
    include: [queries]
    # A query of all sources counts an entry only in these files, if rsyslog has written it there. "logs" must share them.
    copiedTo: [/var/log/syslog, /var/log/auth.log, /var/log/haproxy.log, /var/log/messages, /var/log/secure]
    onlyIf: /run/systemd/journal
  disks:
    source: [df, -P, -h, -l, -x, tmpfs, -x, devtmpfs, -x, squashfs]
    include: [queries]
  failed-units:
    source: [systemctl, list-units, --failed, --plain, --no-legend, --no-pager]
    include: [queries]
    onlyIf: /run/systemd/system
  ports:
    source: [ss, --listening, --tcp, --udp, --numeric]
    include: [queries]
    onlyIf: ss
