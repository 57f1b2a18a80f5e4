app_name: shop
app_replicas: 2
app_containers: [web, "{{ app_name }}-cache"]
