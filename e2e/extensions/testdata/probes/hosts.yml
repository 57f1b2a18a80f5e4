# The test adds the lab's host to targets.
targets:
  hosts:
    near:
      ansible_connection: local
      of_host: host
  vars:
    ansible_async_dir: /tmp/probe-async
    ansible_become_password: become-secret
    ansible_ssh_extra_args: -o ServerAliveInterval=17
