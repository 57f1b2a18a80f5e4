# The part of archive.sh that uses a server. e2e/upgrade/server_test.go opens its data.

# web USER PATH [OPTION...]: makes a request in a user's session.
web() { curl -sS --fail-with-body -b "$1.jar" -c "$1.jar" "$url$2" "${@:3}"; }

# api PATH [BODY [USER]]: calls the API in a session. A body makes it a POST.
api() { web "${3-ana}" "/api/v2/$1" -H 'Content-Type: application/json' ${2+-d "$2"}; }

# is PATH CONDITION: reports whether a resource meets a condition of jq.
is() { api "$1" | tee last.log | jq -e "$2"; }

# launch NAME JOB [BODY]: requests a job, sets id, and adds the request to requests.json.
launch() {
  id=$(api "jobs/$2/launch" "${3-{\}}" | jq -e .id)
  jq --arg name "$1" --argjson id "$id" '.[$name] = $id' requests.json >requests.new
  mv requests.new requests.json
}

finish() { await is "requests/$id" '.status == "finished"'; }
await_plan() { await is "requests/$id" .plan_run_id; }
approve() { api "requests/$id/approve" "$(api "requests/$id" | jq '{digest}')" ben >/dev/null; }

# The project infra is a directory, and its hosts are local.
write_infra() {
  mkdir project
  printf '[web]\nweb1\nweb2\n[web:vars]\nansible_connection=local\n' >project/hosts
  cat >project/site.yml <<'Y'
- hosts: web
  gather_facts: false
  tasks:
    - name: Write the secrets
      copy:
        content: "{{ password }} {{ release }} {{ pin }}"
        dest: "{{ playbook_dir }}/../{{ prefix }}{{ inventory_hostname }}.txt"
      no_log: true
Y
  cat >project/verify.yml <<'Y'
- hosts: web
  gather_facts: false
  tasks:
    - name: Check the disk
      assert: {that: inventory_hostname == 'web1', fail_msg: the disk is full}
Y
  cat >project/volant.yml <<'Y'
defaults: {inventory: hosts, approval_timeout: 36500d, parallel: true}
jobs:
  site:
    playbook: site.yml
    vars: {prefix: ""}
    secrets: {password: database}
    prompts: {release: {default: v1}, pin: {type: secret}}
  guarded:
    playbook: site.yml
    vars: {prefix: guarded-}
    secrets: {password: database}
    prompts: {release: {default: v1}, pin: {type: secret}}
    approve: leads
  verify:
    playbook: verify.yml
    schedules: [{cron: "0 3 1 1 *", zone: Europe/Berlin}]
Y
}

commit() {
  git -C shop add --all
  git -C shop -c user.name=Ana -c user.email=ana@example.com commit -qm "$1"
}

await_commit() {
  await is projects ".items[] | select(.commit == \"$(git -C shop rev-parse HEAD)\")"
}

# The project shop is a git repository, and its hosts have agents. Each job writes its own file.
write_shop() {
  git init -q --template= -b main shop
  settings >shop/ansible.cfg
  grep -v ^ansible_ssh_private_key_file lab/inventory.ini >shop/hosts
  echo Monday >shop/motd
  cat >shop/motd.yml <<'Y'
- hosts: all
  tasks:
    - {name: Write the message, copy: {src: motd, dest: "{{ root }}/{{ inventory_hostname }}/motd"}}
Y
  cat >shop/write.yml <<'Y'
- hosts: all
  tasks:
    - name: Write the file
      copy: {content: "after\n", dest: "{{ root }}/{{ inventory_hostname }}/{{ file }}"}
    - name: Check the license
      assert: {that: license | length > 0, quiet: true}
    - name: Check the host
      assert: {that: ansible_check_mode or inventory_hostname != fails_on | default(''), quiet: true}
Y
  cat >shop/volant.yml <<Y
defaults:
  playbook: write.yml
  inventory: hosts
  ssh_key: deploy
  secrets: {license: license}
  vars: {root: $PWD/files}
  approval_timeout: 36500d
  parallel: true
jobs:
  motd: {playbook: motd.yml}
  released: {vars: {file: released}, rollout: {waves: [1, 100%]}}
  halted: {vars: {file: halted, fails_on: h2}, rollout: {waves: [1, 100%]}}
  waves: {vars: {file: waves}, rollout: {waves: [1, {approve: leads}, 100%]}}
  planned: {vars: {file: planned}, plan: true, approve: leads}
Y
  for file in files/{h1,h2}/{released,halted,waves,planned}; do echo before >"$file"; done
  commit 'Open the shop'
}

# start_server SETTINGS: starts a server in data/, with the users ana, ben and cem.
start_server() {
  mkdir -m 700 data
  cat >data/server.yml <<Y
projects: {infra: {path: ../project}, shop: {git: $PWD/shop}}
teams: {leads: {users: [ana, ben]}}
retention: {results: 36500d, runs: 36500d}
$1
Y
  printf stored-secret | volant serve secret set database --projects infra --dir data
  printf first-license | volant serve secret set license --projects shop --dir data
  volant serve secret set deploy --projects shop --dir data <lab/keys/id
  volant serve --dir data >serve.log 2>&1 &
  server=$!
  await grep -q /first/ serve.log

  join ana three-blue-kettles "$(grep -om1 '/first/[A-Za-z0-9_-]*' serve.log)"
  join ben seven-green-ladders "$(invite ben operator)"
  join cem five-yellow-bridges "$(invite cem viewer)"
  api account/tokens '{"name": "ci", "scope": "admin", "days": 0}' | jq -er .secret >token
  api account/tokens '{"name": "dashboard", "scope": "read", "days": 0}' | jq -er .secret >read-token
  if since 0.5.0; then
    echo three-blue-kettles | XDG_CONFIG_HOME=$PWD/config volant login "$url" --user ana
  fi
}

invite() { api invitations "{\"user\": \"$1\", \"role\": \"$2\"}" | grep -oE '/invite/[A-Za-z0-9_-]+'; }
join() { web "$1" "$3" -d "name=$1&password=$2&again=$2" >/dev/null; }

stop_server() {
  kill "$server"
  wait "$server"
  stop_hosts
}

# make_history: leaves runs, three rollouts and a hold.
make_history() {
  await_commit
  launch first infra/site '{"reason": "first rollout", "answers": {"pin": "first-answer"}}'
  finish
  launch failed infra/verify
  finish

  launch monday shop/motd
  finish
  echo Tuesday >shop/motd
  commit 'Change the message'
  api projects/shop/sync '{}' >/dev/null
  await_commit
  launch tuesday shop/motd
  finish
  id=$(api "runs/$(api "requests/$id" | jq -r .run_id)/undo" '{"hosts": ["h1"]}' | jq -e .id)
  finish

  launch released shop/released
  finish
  launch halted shop/halted
  await is "requests/$id" '.pipeline_status == "halted"'
  launch waves shop/waves
  await is "requests/$id" '.pipeline_status == "awaiting_approval"'
}

# leave_requests: pauses the server, with requests that are queued or await approval.
leave_requests() {
  launch planned-awaiting shop/planned '{"limit": "h1"}'
  await_plan
  launch planned-approved shop/planned '{"limit": "h2"}'
  await_plan
  await is runs 'all(.items[]; .status != "running")'
  web ana /pause -d 'hold=1&reason=upgrade' >/dev/null
  approve

  # Only a server on PostgreSQL stores the answers to secret prompts.
  local answers='"answers": {"release": "v2", "pin": "sealed-answer"}'
  if [ -e data/volant.db ]; then
    launch forgotten infra/site "{\"limit\": \"web1\", $answers}"
    answers='"answers": {"release": "v2"}'
  fi
  launch queued infra/site "{\"limit\": \"web2\", $answers, \"reason\": \"after the upgrade\"}"
  launch awaiting infra/guarded "{\"limit\": \"web1\", $answers}"
  launch approved infra/guarded "{\"limit\": \"web2\", $answers}"
  approve
}

# save_answers: writes what the release says about its data to answers.json, by path.
save_answers() {
  local paths=(runs hosts users teams tokens audit-log holds pipelines pause) path
  for id in $(api requests | jq '.items[].id'); do paths+=("requests/$id"); done
  for id in $(api pipelines | jq '.items[].id'); do paths+=("pipelines/$id"); done
  for id in $(api runs | jq -r '.items[].id'); do paths+=("runs/$id"{,/tasks,/hosts,/changes,/output}); done
  for id in $(api requests | jq -r '.items[].plan_run_id // empty' | sort -u); do paths+=("runs/$id/plan"); done
  if since 0.4.0; then paths+=(jobs/shop/{released,halted,waves}/revisions); fi

  for path in "${paths[@]}"; do
    api "$path" >answer
    if [[ $path == */output ]]; then
      jq -Rs --arg path "$path" '{($path): .}' answer
    else
      jq --arg path "$path" '{($path): .}' answer
    fi
  done >answers
  jq -s add answers >answers.json
}

# use_server SETTINGS: fills a server, backs it up and stops it.
use_server() {
  echo '{}' >requests.json
  mkdir config
  start_hosts
  write_infra
  write_shop
  start_server "$1"
  make_history
  leave_requests
  save_answers
  (umask 077 && echo nine-red-umbrellas >passphrase)
  volant serve backup backup.age --passphrase-file passphrase --dir data
  stop_server
}

server_files=(answers.json requests.json token read-token ben.jar config passphrase backup.age)
server_files+=(project shop files lab data)

archive_sqlite() {
  use_server ''
  pack sqlite "${server_files[@]}"
}

archive_postgres() {
  initdb -D cluster -U volant -E UTF8 --no-sync -A trust >/dev/null
  pg_ctl start -w -D cluster -l postgres.log -o '-k /srv' >/dev/null
  createdb -h 127.0.0.1 -U volant volant
  use_server 'database: postgres://volant@127.0.0.1/volant?sslmode=disable'

  # Without psql's own commands and the one setting that PostgreSQL 15 lacks, any client loads it.
  pg_dump -h 127.0.0.1 -U volant --inserts --no-owner --no-privileges --no-comments volant |
    grep -vE '^(\\(un)?restrict |SET transaction_timeout|-- Dumped )' >dump.sql
  pg_ctl stop -D cluster >/dev/null
  pack postgres "${server_files[@]}" dump.sql
}
