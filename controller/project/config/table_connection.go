package config

// collectionConnections are the options of the connection plugins of collections over which the
// agent runs, as of the PyPI package ansible 12.3.
var collectionConnections = map[string][]Setting{
	"buildah": {
		{Name: "remote_addr", Vars: []string{"ansible_host"}},
		containerUser(nil, "ansible_user"),
	},
	"chroot": {
		{Name: "remote_addr", Vars: []string{"ansible_host"}},
		{Name: "executable", Default: "/bin/sh", Env: []string{"ANSIBLE_EXECUTABLE"}, Ini: []Entry{{"defaults", "executable"}}, Vars: []string{"ansible_executable"}},
		{Name: "chroot_exe", Default: "chroot", Env: []string{"ANSIBLE_CHROOT_EXE"}, Ini: []Entry{{"chroot_connection", "exe"}}, Vars: []string{"ansible_chroot_exe"}},
		{Name: "disable_root_check", Type: Bool, Default: false, Env: []string{"ANSIBLE_CHROOT_DISABLE_ROOT_CHECK"}, Ini: []Entry{{"chroot_connection", "disable_root_check"}}, Vars: []string{"ansible_chroot_disable_root_check"}},
	},
	"docker": {
		{Name: "remote_addr", Vars: []string{"ansible_host", "ansible_docker_host"}},
		containerUser(nil, "ansible_user", "ansible_docker_user"),
		{Name: "docker_extra_args", Ini: []Entry{{"docker_connection", "extra_cli_args"}}, Vars: []string{"ansible_docker_extra_args"}},
		{Name: "container_timeout", Type: Int, Default: int64(10), Env: []string{"ANSIBLE_TIMEOUT", "ANSIBLE_DOCKER_TIMEOUT"}, Ini: []Entry{{"defaults", "timeout"}, {"docker_connection", "timeout"}}, Vars: []string{"ansible_docker_timeout"}},
		{Name: "extra_env", Vars: []string{"ansible_docker_extra_env"}},
		{Name: "working_dir", Env: []string{"ANSIBLE_DOCKER_WORKING_DIR"}, Ini: []Entry{{"docker_connection", "working_dir"}}, Vars: []string{"ansible_docker_working_dir"}},
		{Name: "privileged", Type: Bool, Default: false, Env: []string{"ANSIBLE_DOCKER_PRIVILEGED"}, Ini: []Entry{{"docker_connection", "privileged"}}, Vars: []string{"ansible_docker_privileged"}},
	},
	"incus": instanceOptions("incus", "default"),
	"kubectl": {
		{Name: "kubectl_pod", Env: []string{"K8S_AUTH_POD"}, Vars: []string{"ansible_kubectl_pod"}},
		{Name: "kubectl_container", Env: []string{"K8S_AUTH_CONTAINER"}, Vars: []string{"ansible_kubectl_container"}},
		{Name: "kubectl_namespace", Env: []string{"K8S_AUTH_NAMESPACE"}, Vars: []string{"ansible_kubectl_namespace"}},
		{Name: "kubectl_extra_args", Env: []string{"K8S_AUTH_EXTRA_ARGS"}, Vars: []string{"ansible_kubectl_extra_args"}},
		{Name: "kubectl_local_env_vars", Vars: []string{"ansible_kubectl_local_env_vars"}},
		{Name: "kubectl_kubeconfig", Env: []string{"K8S_AUTH_KUBECONFIG"}, Vars: []string{"ansible_kubectl_kubeconfig", "ansible_kubectl_config"}},
		{Name: "kubectl_context", Env: []string{"K8S_AUTH_CONTEXT"}, Vars: []string{"ansible_kubectl_context"}},
		{Name: "kubectl_host", Env: []string{"K8S_AUTH_HOST", "K8S_AUTH_SERVER"}, Vars: []string{"ansible_kubectl_host", "ansible_kubectl_server"}},
		{Name: "kubectl_username", Env: []string{"K8S_AUTH_USERNAME"}, Vars: []string{"ansible_kubectl_username", "ansible_kubectl_user"}},
		{Name: "kubectl_password", Env: []string{"K8S_AUTH_PASSWORD"}, Vars: []string{"ansible_kubectl_password"}},
		{Name: "kubectl_token", Env: []string{"K8S_AUTH_TOKEN", "K8S_AUTH_API_KEY"}, Vars: []string{"ansible_kubectl_token", "ansible_kubectl_api_key"}},
		{Name: "client_cert", Env: []string{"K8S_AUTH_CERT_FILE"}, Vars: []string{"ansible_kubectl_cert_file", "ansible_kubectl_client_cert"}},
		{Name: "client_key", Env: []string{"K8S_AUTH_KEY_FILE"}, Vars: []string{"ansible_kubectl_key_file", "ansible_kubectl_client_key"}},
		{Name: "ca_cert", Env: []string{"K8S_AUTH_SSL_CA_CERT"}, Vars: []string{"ansible_kubectl_ssl_ca_cert", "ansible_kubectl_ca_cert"}},
		{Name: "validate_certs", Env: []string{"K8S_AUTH_VERIFY_SSL"}, Vars: []string{"ansible_kubectl_verify_ssl", "ansible_kubectl_validate_certs"}},
	},
	"lxd": instanceOptions("lxd", nil),
	"podman": {
		{Name: "remote_addr", Vars: []string{"ansible_host", "ansible_podman_host"}},
		containerUser(nil, "ansible_user"),
		{Name: "podman_extra_args", Env: []string{"ANSIBLE_PODMAN_EXTRA_ARGS"}, Ini: []Entry{{"defaults", "podman_extra_args"}}, Vars: []string{"ansible_podman_extra_args"}},
		{Name: "podman_executable", Default: "podman", Env: []string{"ANSIBLE_PODMAN_EXECUTABLE"}, Vars: []string{"ansible_podman_executable"}},
	},
}

func containerUser(defaultUser any, variables ...string) Setting {
	return Setting{
		Name: "remote_user", Default: defaultUser, Env: []string{"ANSIBLE_REMOTE_USER"}, Ini: []Entry{{"defaults", "remote_user"}},
		Vars: variables, Keywords: []string{"remote_user"},
	}
}

// instanceOptions returns the options of the plugin incus or lxd.
func instanceOptions(plugin string, defaultProject any) []Setting {
	prefix := "ansible_" + plugin
	return []Setting{
		{Name: "remote_addr", Vars: []string{"ansible_host", prefix + "_host"}},
		{Name: "executable", Default: "/bin/sh", Vars: []string{"ansible_executable", prefix + "_executable"}},
		{Name: plugin + "_become_method", Default: "/bin/su", Vars: []string{plugin + "_become_method"}},
		{Name: "remote", Default: "local", Vars: []string{prefix + "_remote"}},
		containerUser("root", "ansible_user"),
		{Name: "project", Default: defaultProject, Vars: []string{prefix + "_project"}},
	}
}

// ConnectionOptions returns the options of a collection's connection plugin over which the agent
// runs, by its short name. The slice must not be changed.
func ConnectionOptions(plugin string) []Setting { return collectionConnections[plugin] }
