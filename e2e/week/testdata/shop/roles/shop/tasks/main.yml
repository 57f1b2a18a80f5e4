- name: Install the shop
  copy: {src: shop.py, dest: /usr/local/bin/shop, mode: "0755"}
- name: Install its unit
  copy: {src: shop.service, dest: /etc/systemd/system/shop.service, mode: "0644"}
- name: Write the terms
  copy: {content: No refunds, dest: /etc/shop.terms, mode: "0644"}
- name: Configure the shop
  template: {src: shop.conf.j2, dest: /etc/shop.conf, mode: "0644"}
  when: license_key | hash('sha1') == 'b051a1c930cd952143d5283c4a1fed106d10f96a'
  notify: Restart the shop
