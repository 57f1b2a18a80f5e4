- name: Install git
  ansible.builtin.apt: {name: "{{ git_packages }}", update_cache: true, cache_valid_time: 86400}
