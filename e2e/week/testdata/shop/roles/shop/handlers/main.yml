- name: Restart the shop
  systemd_service: {name: shop, state: restarted, daemon_reload: true}
