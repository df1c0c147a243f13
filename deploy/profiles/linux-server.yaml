# What a Linux server shares: see docs/fleet.md. Copy this file to change it.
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
    source: [df, -P, -k, -l, -x, tmpfs, -x, devtmpfs, -x, squashfs]
    table:
      format: columns
      skipLines: 1
      columns: { device: text, size_kib: integer, used_kib: integer, available_kib: integer, used_percent: integer, mount: text }
      keepLines: true
    include: [queries]
  failed-units:
    source: [systemctl, list-units, --failed, --plain, --no-legend, --no-pager]
    include: [queries]
    onlyIf: /run/systemd/system
  ports:
    source: [ss, --listening, --tcp, --udp, --numeric]
    table:
      format: columns
      skipLines: 1
      columns: { protocol: text, state: text, receive_queue: integer, send_queue: integer, address: text, peer: text }
      keepLines: true
    include: [queries]
    onlyIf: ss
  memory:
    source: [env, LC_ALL=C, free, -k]
    table:
      format: columns
      skipLines: 1
      columns: { kind: text, total_kib: integer, used_kib: integer, free_kib: integer, shared_kib: integer, cache_kib: integer, available_kib: integer }
    include: [queries]
    onlyIf: free
  load:
    source: [cut, "-d ", -f1-3, /proc/loadavg]
    table:
      format: columns
      columns: { load1: number, load5: number, load15: number }
    include: [queries]
    onlyIf: /proc/loadavg
  system:
    source: [sh, -c, '. /etc/os-release && echo "$(uname -rm) $(nproc) $(cut -d. -f1 /proc/uptime) $PRETTY_NAME"']
    table:
      format: columns
      columns: { kernel: text, architecture: text, cpus: integer, uptime_seconds: integer, os: text }
    include: [queries]
    onlyIf: /etc/os-release
  packages:
    source: [dpkg-query, --show, '--showformat=${Package} ${db:Status-Status} ${Architecture} ${Version}\n']
    table:
      format: columns
      columns: { package: text, status: text, architecture: text, version: text }
    include: [queries]
    onlyIf: dpkg-query
  rpm-packages:
    source: [rpm, --query, --all, '--queryformat=%{NAME} installed %{ARCH} %{EVR}\n']
    table:
      name: packages
      format: columns
      columns: { package: text, status: text, architecture: text, version: text }
    include: [queries]
    onlyIf: /var/lib/rpm
  services:
    source: [systemctl, list-units, --type=service, --all, --full, --plain, --no-legend, --no-pager]
    table:
      format: columns
      # The description of a transient unit has its command's arguments, so "_" leaves it out.
      columns: { unit: text, loaded: text, active: text, state: text, _: text }
    include: [queries]
    onlyIf: /run/systemd/system
  processes:
    # Only the program's name: arguments often have passwords.
    source: [ps, -e, --no-headers, -o, "pid,ppid,user:32,pcpu,rss,etimes,comm"]
    table:
      format: columns
      columns: { pid: integer, parent: integer, account: text, cpu_percent: number, rss_kib: integer, age_seconds: integer, program: text }
    include: [queries]
    onlyIf: ps
