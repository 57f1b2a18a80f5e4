# Nothing listens on port 9.
- hosts: localhost
  gather_facts: false
  ignore_errors: true
  vars:
    provider: {server: 127.0.0.1, server_port: 9, user: admin, password: not-a-secret}
  tasks:
    - amazon.aws.s3_object:
        mode: put
        bucket: mock
        object: greeting
        src: greeting.j2
        endpoint_url: http://127.0.0.1:9
        access_key: not-a-key
        secret_key: not-a-secret
    - azure.azcollection.azure_rm_arcssh: {auth_source: env}
    - ansible.netcommon.telnet: {host: 127.0.0.1, port: 9, user: admin, command: [show version]}
    - f5networks.f5_modules.bigip_command: {commands: [show sys version], provider: "{{ provider }}"}
    - f5networks.f5_modules.bigip_imish_config: {lines: [router bgp 1], provider: "{{ provider }}"}
    - f5networks.f5_modules.bigiq_device_info: {gather_subset: [system-info], provider: "{{ provider }}"}
    # No module of these collections leads to these two actions by its full name.
    - f5networks.f5_modules.bigiq: {provider: "{{ provider }}"}
    - dellemc.enterprise_sonic.api: {url: data/system, method: GET, status_code: 200}
    - microsoft.ad.debug_ldap_client:
    - community.crypto.openssl_privatekey_pipe: {type: Ed25519}
      register: key
      no_log: true
    - name: Keep the key
      community.crypto.openssl_privatekey_pipe: {type: Ed25519, content: "{{ key.privatekey }}", return_current_key: true}
      register: kept
      no_log: true
    - debug:
        msg: "{{ key is changed }} {{ kept is changed }} {{ kept.privatekey == key.privatekey }} {{ key.privatekey.splitlines()[0] }}"
