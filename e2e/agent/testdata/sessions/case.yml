- shell: |
    for f in {{ cases | map(attribute='file') | join(' ') }}; do [ ! -s $f ] || : >$f; done
    echo '{{ item.0.text | default(profile) | replace("VALUE", item.1) }}' >{{ item.0.file }}
- shell: echo $PROBE {{ '' if 'text' in item.0 else '$(umask)' }}
  become_method: "{{ item.0.method | default('sudo') }}"
  become_user: "{{ item.0.user | default('root') }}"
  vars:
    ansible_become_exe: "{{ item.0.exe | default('sudo') }}"
    ansible_become_flags: "{{ item.0.flags | default('-H -S -n') }}"
  register: seen
  failed_when: seen.stdout != item.1 ~ ('' if 'text' in item.0 else ' 0' ~ item.1)
