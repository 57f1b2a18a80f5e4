# Beside the playbook is another directory with the name site.
- shell: mkdir -p {{ www }} && touch {{ www }}/stale.html
- ansible.posix.synchronize: {src: site/, dest: "{{ www }}", delete: true}
  register: pushed
- command: ls {{ www }}
  register: listed
- assert:
    that:
      - listed.stdout_lines == ['css', 'index.html']
      - pushed.msg is search('deleting +stale.html')
