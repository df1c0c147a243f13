#!/bin/sh
# ssh-site.sh FOLDER COUNT: a head, and the sshd hosts web01, web02, … on a network that leads nowhere else.
# Run it under "unshare --net --uts --mount --pid --mount-proc --kill-child", so that everything ends with it.
# Each host has its own name, processes and /tmp. FOLDER/HOST/home is the home of its user "ops", and FOLDER/HOST/log its /var/log.
# It prints "ready", and ends when its input closes.
set -eu
[ $$ = 1 ] || { echo 'This script must run in namespaces of its own.' >&2; exit 2; }
cd "$1"
site=$PWD
user=47000

for key in host-key user-key; do ssh-keygen -q -t ed25519 -N '' -f $key; done
echo "* $(cat host-key.pub)" > known-hosts
printf 'User ops\nIdentityFile %s\nUserKnownHostsFile %s\n' "$site/user-key" "$site/known-hosts" > ssh.conf
{ cat ssh.conf; printf 'ControlMaster auto\nControlPersist 600\nControlPath %s\n' "$site/%h.socket"; } > multiplexed.conf
printf 'HostKey /run/host-key\nAuthorizedKeysFile /run/user-key.pub\nStrictModes no\nPasswordAuthentication no\nPidFile none\n' > sshd.conf
{ grep -v '^ops:' /etc/passwd; echo "ops:*:$user:$user::/home/ops:/bin/sh"; } > passwd
printf '127.0.0.1 localhost\n10.9.0.254 head\n' > hosts

hostname head
mount --bind hosts /etc/hosts
ip link set lo up
ip link add lan address 02:00:00:00:00:fe type bridge
ip addr add 10.9.0.254/24 dev lan
ip link set lan up

for number in $(seq "$2"); do
  host=$(printf web%02d "$number")
  echo "10.9.0.$number $host" >> hosts
  mkdir -p "$host/home" "$host/log" "$host/tmp"
  chown $user "$host/home" "$host/log" "$host/tmp"

  unshare --net --uts --mount sh -ec "
    hostname $host
    ip link add eth0 type veth peer name $host netns 1
    nsenter --net --target 1 ip link set $host master lan up
    ip addr add 10.9.0.$number/24 dev eth0; ip link set eth0 up; ip link set lo up
    mount -t tmpfs -o mode=755 run /run; mkdir /run/sshd; cp host-key user-key.pub sshd.conf /run
    mount --bind passwd /etc/passwd
    for program in /usr/bin/node /usr/local/bin/node; do [ ! -e \$program ] || mount --bind /dev/null \$program; done
    mount -t tmpfs home /home; mkdir /home/ops; mount -c --bind $host/home /home/ops
    mount -c --bind $host/log /var/log
    mount -c --bind $host/tmp /tmp
    exec unshare --pid --mount-proc --kill-child sh -c '/usr/sbin/sshd -f /run/sshd.conf; touch $host/ready; sleep infinity & wait'" &
  until [ -e "$host/ready" ]; do kill -0 $!; sleep 0.05; done
done

echo ready
cat > /dev/null
