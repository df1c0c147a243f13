#cloud-config
# Joins a new machine to a mesh at its first boot: see docs/fleet.md. The image must have ampmesh installed.
# Such a machine only answers. Run the mesh's three trusted machines on hosts that serve no public traffic.
users:
  - default
  - { name: ampmesh, groups: [adm], shell: /bin/sh }
write_files:
  # From "ampmesh invite --serve-only --uses 100 --until 30d". To use your own profile, write it here too, and name its path below.
  - { path: /run/ampmesh.link, permissions: "0600", content: "ampmesh:join#REPLACE" }
runcmd:
  - loginctl enable-linger ampmesh
  - systemctl start "user@$(id -u ampmesh)"
  # Remove the setting "ephemeral" if answers should name this machine as missing while it is off.
  - runuser -l ampmesh -c 'XDG_RUNTIME_DIR=/run/user/$(id -u) ampmesh up - --profile linux-server --set ephemeral=true' < /run/ampmesh.link
  - rm /run/ampmesh.link
