production:
  hosts:
    h1:
      # The lookup asks a service on the internet.
      ssh_client_ip_lookup: false
      # Debian 13 does not have this package.
      apt_packages_custom: {python3-software-properties: absent}
web:
  hosts: {h1: }
