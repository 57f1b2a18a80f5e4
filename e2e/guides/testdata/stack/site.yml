- hosts: db
  become: true
  roles: [geerlingguy.postgresql]

- hosts: app
  become: true
  roles: [geerlingguy.nginx]
  tasks:
    - name: Install the database driver
      apt: {name: python3-psycopg2}
    - name: Install the shop
      copy: {src: shop.py, dest: /usr/local/bin/shop, mode: "0755"}
      notify: Restart the shop
    - name: Configure the shop
      copy: {src: shop.conf, dest: /etc/shop.conf, mode: "0644"}
      notify: Restart the shop
    - name: Install its unit
      template: {src: shop.service.j2, dest: /etc/systemd/system/shop.service, mode: "0644"}
      notify: Restart the shop
    - name: Start the shop
      systemd_service: {name: shop, state: started, enabled: true}
  handlers:
    - name: Restart the shop
      systemd_service: {name: shop, state: restarted, daemon_reload: true}

- hosts: lb
  become: true
  roles: [geerlingguy.haproxy]
