package reach

import (
	"context"
	"strings"

	"volant/controller/project/lang/trust"
	"volant/controller/project/usererr"
	"volant/internal/lazyregexp"
	"volant/internal/py/value"
)

// onController are the connection variables that name a file which the
// controller reads, or a command which it runs, to log in.
var onController = map[string]bool{
	"ansible_ssh_common_args": true, "ansible_ssh_extra_args": true, "ansible_ssh_args": true, "ansible_ssh_executable": true,
	"ansible_ssh_private_key_file": true, "ansible_private_key_file": true, "ansible_ssh_pkcs11_provider": true,
	"ansible_paramiko_private_key_file": true, "ansible_paramiko_proxy_command": true,
	"ansible_control_path": true, "ansible_ssh_control_path": true, "ansible_control_path_dir": true, "ansible_ssh_control_path_dir": true,
	"volant_command": true, "ansible_chroot_exe": true, "ansible_docker_extra_args": true,
	"ansible_podman_executable": true, "ansible_podman_extra_args": true,
	"ansible_kubectl_extra_args": true, "ansible_kubectl_local_env_vars": true, "ansible_kubectl_kubeconfig": true, "ansible_kubectl_config": true,
	"ansible_kubectl_cert_file": true, "ansible_kubectl_client_cert": true, "ansible_kubectl_key_file": true, "ansible_kubectl_client_key": true,
	"ansible_kubectl_ssl_ca_cert": true, "ansible_kubectl_ca_cert": true,
}

// runLocally are those that name what runs on the managed host, which may be the
// controller.
var runLocally = map[string]bool{
	"ansible_become_exe": true, "ansible_become_flags": true, "ansible_sudo_exe": true, "ansible_sudo_flags": true,
	"ansible_su_exe": true, "ansible_su_flags": true, "ansible_doas_exe": true, "ansible_doas_flags": true,
	"ansible_shell_executable": true, "ansible_python_interpreter": true, "ansible_remote_tmp": true,
	"_ansible_ansiballz_debugpy_config": true, "_ansible_ansiballz_pydevd_config": true,
}

// mayChoose returns an error when a managed host chose such a file or command. v
// is what the variable holds, written its text. A host may give a plain word in
// it, such as the address of a jump host, and say where its Python is.
func (h *Host) mayChoose(ctx context.Context, name string, written, v any) error {
	switch {
	case !onController[name] && !runLocally[name], trust.All(v):
		return nil
	case onController[name] && h.onlyWords(ctx, written):
		return nil
	case runLocally[name] && (python.MatchString(value.Str(v)) || !h.Local(ctx)):
		return nil
	}
	return refused(name)
}

func refused(what string) error {
	return usererr.New(usererr.Generic, value.Pos{}, "%s was named by a managed host, and hosts may not select files or commands on the controller", what)
}

var (
	expression = lazyregexp.New(`\{\{.*?\}\}`)
	python     = lazyregexp.New(`^(auto[a-z_]*|/usr/(local/)?(bin|libexec)/(platform-)?python[0-9.]*)$`)
	word       = lazyregexp.New(`^[A-Za-z0-9][A-Za-z0-9._:-]*$`)
)

// onlyWords reports whether a managed host gave no more than words to a template.
func (h *Host) onlyWords(ctx context.Context, written any) bool {
	t, ok := written.(*value.Template)
	if !ok || strings.Contains(t.Text, "{%") || strings.Contains(t.Text, "lookup(") || strings.Contains(t.Text, "query(") {
		return false
	}
	for _, e := range expression.FindAllString(t.Text, -1) {
		if e == t.Text {
			return false
		}
		out, untrusted, err := h.vars.Render(ctx, value.NewTemplate(e, t.Pos))
		if err != nil || untrusted && !word.MatchString(value.Str(out)) {
			return false
		}
	}
	return true
}
