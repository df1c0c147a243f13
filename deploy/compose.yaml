# Three nodes of one closed mesh. NOT RUN: no container engine was at hand where this was written.
#   cd deploy && (umask 077; echo "SWARM_KEY=$(openssl rand -hex 32)" > .env)
#   docker compose up --build --detach
#   docker compose exec a ampmesh doctor
#   docker compose exec a cat /data/agent-token     # for agents at ws://127.0.0.1:7701/amp/mesh, or in other containers at ws://a:7700/amp/mesh
name: ampmesh

x-node: &node
  build: { context: .., dockerfile: deploy/Containerfile }
  init: true
  restart: unless-stopped
  environment:
    AMPMESH_MESH: lab
    AMPMESH_SWARM_KEY: ${SWARM_KEY:?write it into .env as the head of this file shows}

services:
  a:
    <<: *node
    command: [node, --name, a, --hosts, "a,ampmesh-a-1", --bootstrap, "/dns4/b/tcp/4001,/dns4/c/tcp/4001"]
    ports: ["127.0.0.1:7701:7700"]
    volumes: ["a:/data"]
  b:
    <<: *node
    command: [node, --name, b, --hosts, "b,ampmesh-b-1", --bootstrap, "/dns4/a/tcp/4001,/dns4/c/tcp/4001"]
    ports: ["127.0.0.1:7702:7700"]
    volumes: ["b:/data"]
  c:
    <<: *node
    command: [node, --name, c, --hosts, "c,ampmesh-c-1", --bootstrap, "/dns4/a/tcp/4001,/dns4/b/tcp/4001"]
    ports: ["127.0.0.1:7703:7700"]
    volumes: ["c:/data"]

volumes: { a: {}, b: {}, c: {} }
