# The part of archive.sh that uses the command line. e2e/upgrade/controller_test.go opens its data.

# write_files DIR: writes the files that the playbooks change.
write_files() {
  mkdir -p "$1/tree/branch"
  printf 'port 1\n\0\377 not text\n' >"$1/changed"
  echo 'first line' >"$1/edited"
  echo 'before the command' >"$1/observed"
  echo removed >"$1/removed"
  echo leaf >"$1/tree/branch/leaf"
  echo private >"$1/mode"
  echo before >"$1/interrupted"
  echo before >"$1/undone"
  chmod 600 "$1/mode" "$1/tree/branch/leaf"
  ln -s changed "$1/link"
}

# write_service: installs an init script. Its start copies a file, or hangs if the file slow exists.
write_service() {
  mkdir init.d
  cat >init.d/app <<Y
#!/bin/sh
cd $PWD
case \$1 in
start | restart)
  if rm slow 2>/dev/null; then sleep 600; fi
  cp files/h1/interrupted loaded
  ;;
status) echo 'app is running' ;;
esac
Y
  chmod +x init.d/app
  cp -R init.d /etc
}

write_playbooks() {
  cat >files.yml <<'Y'
- hosts: all
  serial: 1
  tasks:
    - {name: Change a file, copy: {content: "port 2\n", dest: "{{ dir }}/changed"}}
    - {name: Add a line, lineinfile: {path: "{{ dir }}/edited", line: second line}}
    - {name: Create a file, copy: {content: new, dest: "{{ dir }}/created"}}
    - {name: Create a tree, file: {path: "{{ dir }}/new/branch", state: directory}}
    - {name: Remove a file, file: {path: "{{ dir }}/removed", state: absent}}
    - {name: Remove a tree, file: {path: "{{ dir }}/tree", state: absent}}
    - {name: Change a mode, file: {path: "{{ dir }}/mode", mode: "0644"}}
    - {name: Change a link, file: {path: "{{ dir }}/link", src: edited, state: link}}
    - {name: Replace a large file, copy: {content: small, dest: "{{ dir }}/large"}}
Y
  cat >command.yml <<'Y'
- hosts: h1
  tasks:
    - {name: Run a command, shell: "echo after the command >{{ dir }}/observed"}
Y
  cat >undone.yml <<'Y'
- hosts: h1
  tasks:
    - {name: Change a file, copy: {content: "after\n", dest: "{{ dir }}/undone"}}
Y
  cat >interrupted.yml <<'Y'
- hosts: h1
  tasks:
    - {name: Change a file, copy: {content: "after\n", dest: "{{ dir }}/interrupted"}, notify: Restart}
  handlers:
    - {name: Restart, service: {name: app, state: restarted, use: service}}
Y
  cat >killed.yml <<'Y'
- hosts: h1
  tasks:
    - {name: Set a fact, set_fact: {color: blue, cacheable: true}}
    - {name: Begin, shell: "echo begun >>{{ playbook_dir }}/marks"}
    - name: Wait
      wait_for: {path: "{{ playbook_dir }}/continue", timeout: 600}
      delegate_to: localhost
    - {name: End, shell: "echo {{ color }} >>{{ playbook_dir }}/marks"}
Y
}

# name_run NAME: adds the latest run to runs.json.
name_run() {
  local latest
  latest=$(find state/records -name '*.jsonl*' -printf '%T@ %f\n' | sort -n | sed -n '$s/.* \([^.]*\).*/\1/p')
  jq --arg name "$1" --arg run "$latest" '.[$name] = $run' runs.json >runs.new
  mv runs.new runs.json
}

archive_controller() {
  export VOLANT_STATE_DIR=$PWD/state
  start_hosts
  write_files files/h1
  write_files files/h2
  # The old content of a file above 256 KiB has its own file in the store.
  printf 'a line of a large file\n%.0s' $(seq 11500) >files/h1/large
  cp -a files before

  write_service
  write_playbooks
  mkdir group_vars
  echo "dir: $PWD/files/{{ inventory_hostname }}" >group_vars/all.yml
  settings | sed '1a inventory = lab/inventory.ini\nfact_caching = jsonfile\nfact_caching_connection = facts\nfact_caching_timeout = 0' >ansible.cfg
  printf 'record_days = 36500\nrecord_runs_days = 36500\n' >>ansible.cfg
  echo '{}' >runs.json

  volant plan files.yml --out files.plan >run.log
  volant apply files.plan >run.log
  name_run files
  volant playbook command.yml >run.log
  name_run command

  volant playbook undone.yml >run.log
  volant undo last >run.log
  name_run undo

  # The undo is killed with its agent, between the restored file and the restart.
  volant playbook interrupted.yml >run.log
  name_run interrupted
  touch slow
  volant undo last >run.log &
  await test ! -e slow
  kill -STOP $!
  agent=$(jq -e .pid lab/hosts/h1/home/.local/share/volant-agent/agent.json)
  kill -KILL "$agent" $!
  wait $! 2>/dev/null || true
  stop_hosts
  start_hosts

  volant playbook killed.yml >run.log &
  await grep -F 'TASK [Wait]' run.log
  kill -KILL $!
  wait $! 2>/dev/null || true
  name_run killed

  stop_hosts
  pack controller runs.json ansible.cfg group_vars ./*.yml files.plan init.d loaded marks before files facts state lab
}
