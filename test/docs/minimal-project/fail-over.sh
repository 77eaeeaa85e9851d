# Builds the project, forms a cluster with join tokens, kills the leader, and reads the notes after its restart.
npm run build
STATE_DIR=/tmp/notes/1 node dist/main.js > /tmp/notes-1.log 2>&1 &
first=$!
STATE_DIR=/tmp/notes/2 node dist/main.js > /tmp/notes-2.log 2>&1 &
STATE_DIR=/tmp/notes/3 node dist/main.js > /tmp/notes-3.log 2>&1 &

npx microctl --state-dir /tmp/notes/1 waitready
npx microctl --state-dir /tmp/notes/1 init n1 127.0.0.1:9001 --bootstrap

curl --silent --show-error --unix-socket /tmp/notes/1/control.socket \
  --json '{"text":"hello"}' http://localhost/1.0/notes

npx microctl --state-dir /tmp/notes/2 waitready
npx microctl --state-dir /tmp/notes/1 tokens add n2 |
  npx microctl --state-dir /tmp/notes/2 init n2 127.0.0.1:9002 --token -

npx microctl --state-dir /tmp/notes/3 waitready
npx microctl --state-dir /tmp/notes/1 tokens add n3 |
  npx microctl --state-dir /tmp/notes/3 init n3 127.0.0.1:9003 --token -

until [ "$(npx microctl --state-dir /tmp/notes/1 cluster list | grep -c voter)" = 3 ]; do sleep 1; done
npx microctl --state-dir /tmp/notes/1 cluster list

curl --silent --show-error --unix-socket /tmp/notes/3/control.socket http://localhost/1.0/notes
npx microctl --state-dir /tmp/notes/3 sql 'SELECT * FROM notes'

kill -KILL $first
until curl --silent --unix-socket /tmp/notes/2/control.socket http://localhost/core/1.0/readyz |
  grep -E 'leader is 127.0.0.1(:9002|:9003)' > /dev/null; do sleep 1; done
curl --silent --show-error --fail-with-body --unix-socket /tmp/notes/2/control.socket \
  --json '{"text":"written after the failover"}' http://localhost/1.0/notes

STATE_DIR=/tmp/notes/1 node dist/main.js >> /tmp/notes-1.log 2>&1 &
until curl --silent --fail --unix-socket /tmp/notes/1/control.socket http://localhost/1.0/notes; do sleep 1; done

for n in 1 2 3; do npx microctl --state-dir /tmp/notes/$n shutdown; done
