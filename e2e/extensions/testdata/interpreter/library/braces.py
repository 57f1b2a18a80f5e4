from ansible.module_utils.basic import AnsibleModule

module = AnsibleModule({})
module.exit_json(out=module.run_command('echo {a,b}', use_unsafe_shell=True)[1].strip())
