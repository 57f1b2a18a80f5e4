package reach

import (
	"slices"
	"strings"
)

var (
	// destinationVariables say which machine a connection reaches, by which way, and as whom.
	destinationVariables = []string{
		"ansible_connection", "ansible_host", "ansible_port", "ansible_user", "ansible_password",
		"ansible_private_key", "ansible_private_key_file", "ansible_private_key_passphrase",
		"ansible_ssh_host", "ansible_ssh_port", "ansible_ssh_user", "ansible_ssh_pass", "ansible_ssh_password",
		"ansible_ssh_private_key", "ansible_ssh_private_key_file", "ansible_ssh_private_key_passphrase",
		"ansible_ssh_args", "ansible_ssh_common_args", "ansible_ssh_extra_args", "ansible_ssh_executable",
		"ansible_scp_extra_args", "ansible_sftp_extra_args",
		"volant_agent_port", "volant_reach", "volant_route",
	}
	// destinationPrefixes start the variables of other connection plugins.
	destinationPrefixes = []string{
		"ansible_aws_ssm_", "ansible_docker_", "ansible_httpapi_", "ansible_incus_", "ansible_kubectl_", "ansible_libssh_",
		"ansible_libvirt_", "ansible_lxc_", "ansible_lxd_", "ansible_paramiko_", "ansible_podman_", "ansible_psrp_", "ansible_winrm_",
	}
)

// IsDestinationVariable reports whether a variable says which machine a connection reaches, by
// which way, or as whom. Those that only tune a connection do not.
func IsDestinationVariable(name string) bool {
	hasPrefix := func(prefix string) bool { return strings.HasPrefix(name, prefix) }
	return slices.Contains(destinationVariables, name) || slices.ContainsFunc(destinationPrefixes, hasPrefix)
}
