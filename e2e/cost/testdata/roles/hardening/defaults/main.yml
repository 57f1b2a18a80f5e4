hardening_port: 22
hardening_root_login: "no"
hardening_users: []
hardening_limits: {files: 1024, processes: 512}
