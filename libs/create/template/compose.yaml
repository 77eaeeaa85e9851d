# Three members on one machine. Start them with: docker compose up --wait
name: __name__

x-container: &container
  image: __name__:local
  read_only: true
  cap_drop: [ALL]
  security_opt: ['no-new-privileges:true']

x-member: &member
  <<: *container
  pull_policy: never
  restart: unless-stopped
  depends_on:
    secret:
      condition: service_completed_successfully
  environment:
    MICROCLUSTER_FOUNDERS: n1=n1:8443,n2=n2:8443,n3=n3:8443
    MICROCLUSTER_SECRET_FILE: /etc/__name__/secret
  tmpfs: [/tmp]
  # Covers the handover, the requests in flight and the shutdown hooks.
  stop_grace_period: 2m
  # With rolloutz instead of the image's livez, `up --wait` returns only when another member may be restarted.
  healthcheck:
    test:
      - CMD
      - node
      - --eval
      - "fetch('http://127.0.0.1:9464/rolloutz').then(({ ok }) => process.exit(ok ? 0 : 1))"
    interval: 5s
    timeout: 5s
    start_period: 2m
    retries: 12

services:
  # Builds the image, and generates the secret once. In a volume, the file belongs to the image's user.
  secret:
    <<: *container
    build: .
    pull_policy: build
    command:
      - sh
      - -c
      - test -e /etc/__name__/secret || __name__ctl secret generate /etc/__name__/secret
    network_mode: none
    healthcheck:
      disable: true
    volumes: ['secret:/etc/__name__']

  n1:
    <<: *member
    hostname: n1
    ports: ['127.0.0.1:3000:3000']
    volumes: ['n1:/var/lib/__name__', 'secret:/etc/__name__:ro']

  n2:
    <<: *member
    hostname: n2
    ports: ['127.0.0.1:3001:3000']
    volumes: ['n2:/var/lib/__name__', 'secret:/etc/__name__:ro']

  n3:
    <<: *member
    hostname: n3
    ports: ['127.0.0.1:3002:3000']
    volumes: ['n3:/var/lib/__name__', 'secret:/etc/__name__:ro']

volumes:
  secret:
  n1:
  n2:
  n3:
