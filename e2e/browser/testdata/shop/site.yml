- name: Shop
  hosts: web
  become: true
  gather_facts: false
  vars:
    db_password: correct-horse-battery
    shop_api_token: tok-8f2c1d7e55aa
  tasks:
    - name: Install nginx
      ansible.builtin.apt: {name: nginx}
    - name: Create the service account
      ansible.builtin.user: {name: shop, system: true, shell: /usr/sbin/nologin}
    - name: Remove a former account
      ansible.builtin.user: {name: olduser, state: absent}
    - name: Create the release directory
      ansible.builtin.file: {path: "/opt/shop/{{ version }}", state: directory, mode: "0755"}
    - name: Write the settings
      ansible.builtin.template: {src: settings.ini.j2, dest: /etc/shop.ini, mode: "0640"}
    - name: Configure the site
      ansible.builtin.template: {src: shop.conf.j2, dest: /etc/shop.conf, owner: root, group: root, mode: "0644"}
      notify: Restart nginx
    - name: Migrate the database
      ansible.builtin.command: /opt/shop/migrate {{ version }}
      run_once: true
    - name: Forbid logins as `root`
      ansible.builtin.lineinfile: {path: /etc/ssh/sshd_config, regexp: "^#?PermitRootLogin", line: PermitRootLogin no}
    - name: Announce the release
      ansible.builtin.uri:
        url: https://status.example.com/releases
        method: POST
        headers: {Authorization: "Bearer {{ shop_api_token }}"}
  handlers:
    - name: Restart nginx
      ansible.builtin.service: {name: nginx, state: restarted}
