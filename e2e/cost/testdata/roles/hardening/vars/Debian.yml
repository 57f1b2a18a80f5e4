hardening_service: ssh
hardening_packages: [sudo, ca-certificates]
