nginx_remove_default_vhost: true
nginx_listen_ipv6: false
nginx_vhosts:
  - server_name: shop
    extra_parameters: "location / { proxy_pass http://127.0.0.1:8000; }"
