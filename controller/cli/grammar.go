package cli

import (
	"volant/internal/py/argparse"
)

// Options of ansible-core's commands in the order their usage has them.
// Everything else about them, such as what they do, is in the structs that hold
// their values.
var (
	BaseOptions = []argparse.Option{
		{Names: []string{"-h", "--help"}, Kind: argparse.Help},
		{Names: []string{"--version"}, Kind: argparse.Version},
		VerbosityOption,
	}
	HelpOption      = argparse.Option{Names: []string{"-h", "--help"}, Kind: argparse.Help}
	VerbosityOption = argparse.Option{Names: []string{"-v", "--verbose"}, Kind: argparse.Count}
	ConnectGrammar  = []argparse.Option{
		{Names: []string{"--private-key", "--key-file"}, Metavar: "PRIVATE_KEY_FILE"},
		{Names: []string{"-u", "--user"}, Metavar: "REMOTE_USER"},
		{Names: []string{"-c", "--connection"}, Metavar: "CONNECTION"},
		{Names: []string{"-T", "--timeout"}, Metavar: "TIMEOUT", Int: true},
		{Names: []string{"--ssh-common-args"}, Metavar: "SSH_COMMON_ARGS"},
		{Names: []string{"--sftp-extra-args"}, Metavar: "SFTP_EXTRA_ARGS"},
		{Names: []string{"--scp-extra-args"}, Metavar: "SCP_EXTRA_ARGS"},
		{Names: []string{"--ssh-extra-args"}, Metavar: "SSH_EXTRA_ARGS"},
		{Names: []string{"-k", "--ask-pass"}, Kind: argparse.Flag, Group: 1},
		{Names: []string{"--connection-password-file", "--conn-pass-file"}, Metavar: "CONNECTION_PASSWORD_FILE", Group: 1},
	}
	BecomeGrammar = []argparse.Option{
		{Names: []string{"-b", "--become"}, Kind: argparse.Flag},
		{Names: []string{"--become-method"}, Metavar: "BECOME_METHOD"},
		{Names: []string{"--become-user"}, Metavar: "BECOME_USER"},
		{Names: []string{"-K", "--ask-become-pass"}, Kind: argparse.Flag, Group: 2},
		{Names: []string{"--become-password-file", "--become-pass-file"}, Metavar: "BECOME_PASSWORD_FILE", Group: 2},
	}
	CheckGrammar = []argparse.Option{
		{Names: []string{"-C", "--check"}, Kind: argparse.Flag},
		{Names: []string{"-D", "--diff"}, Kind: argparse.Flag},
	}
	InventoryOption  = argparse.Option{Names: []string{"-i", "--inventory", "--inventory-file"}, Metavar: "INVENTORY"}
	LimitOption      = argparse.Option{Names: []string{"-l", "--limit"}, Metavar: "SUBSET"}
	FlushOption      = argparse.Option{Names: []string{"--flush-cache"}, Kind: argparse.Flag}
	InventoryGrammar = []argparse.Option{InventoryOption, {Names: []string{"--list-hosts"}, Kind: argparse.Flag}, LimitOption, FlushOption}
	ExtraVarsOption  = argparse.Option{Names: []string{"-e", "--extra-vars"}, Metavar: "EXTRA_VARS"}
	VaultGrammar     = []argparse.Option{
		{Names: []string{"--vault-id"}, Metavar: "VAULT_IDS"},
		{Names: []string{"-J", "--ask-vault-password", "--ask-vault-pass"}, Kind: argparse.Flag, Group: 3},
		{Names: []string{"--vault-password-file", "--vault-pass-file"}, Metavar: "VAULT_PASSWORD_FILES", Group: 3},
	}
	ForksOption      = argparse.Option{Names: []string{"-f", "--forks"}, Metavar: "FORKS", Int: true}
	ModulePathOption = argparse.Option{Names: []string{"-M", "--module-path"}, Metavar: "MODULE_PATH"}
	BasedirOption    = argparse.Option{Names: []string{"--playbook-dir"}, Metavar: "BASEDIR"}
)

// JoinOptions concatenates options and groups of options.
func JoinOptions(parts ...any) []argparse.Option {
	count := 0
	for _, p := range parts {
		group, _ := p.([]argparse.Option)
		count += max(len(group), 1)
	}

	out := make([]argparse.Option, 0, count)
	for _, p := range parts {
		switch p := p.(type) {
		case argparse.Option:
			out = append(out, p)
		case []argparse.Option:
			out = append(out, p...)
		}
	}
	return out
}
