// Package vaultcmd implements volant vault.
package vaultcmd

import (
	"volant/controller/cli"
	"volant/internal/manual"
	"volant/internal/py/argparse"
)

// Command is volant vault.
var Command = &cli.Command{
	Run: vaultMain,
	Page: manual.Page{
		Summary: "encrypt and decrypt files and strings, like ansible-vault",
		Text: []string{
			"Encrypts and decrypts files and strings in the formats $ANSIBLE_VAULT;1.1 and 1.2 (AES256). Passwords come from --vault-password-file, --vault-id LABEL@FILE, the configuration or a prompt. An executable password file is run.",
			"Other users can see command-line arguments in the process list. Pass secret strings on standard input or with --prompt.",
		},
		Environment: append([]manual.Item{
			{Term: "EDITOR", Text: "Editor for create and edit, unless the configuration sets EDITOR. Default: vi."},
			{Term: "ANSIBLE_VAULT_PASSWORD_FILE", Text: "A password file."},
			{Term: "ANSIBLE_VAULT_IDENTITY_LIST", Text: "A list of vault identities, like repeated --vault-id options."},
		}, cli.ConfigEnvironment...),
		Files: cli.ConfigFiles, Exit: cli.PlainExit,
		Examples: []manual.Item{
			{Term: "volant vault encrypt --vault-id prod@~/.vault-prod group_vars/prod/secrets.yml", Text: "encrypt a file in place"},
			{Term: "volant vault encrypt_string --vault-password-file ~/.vault --stdin-name db_password", Text: "encrypt a value for a variables file"},
			{Term: "volant vault view secrets.yml", Text: "show an encrypted file"},
			{Term: "volant vault rekey --new-vault-password-file ~/.vault-new secrets.yml", Text: "change the password"},
		},
		See: []string{"volant playbook"},
	},
	Common: map[string][]string{
		"":               {"--help"},
		"encrypt":        {"--vault-id", "--vault-password-file", "--ask-vault-password", "--output"},
		"decrypt":        {"--vault-id", "--vault-password-file", "--ask-vault-password", "--output"},
		"rekey":          {"--vault-id", "--vault-password-file", "--ask-vault-password", "--new-vault-password-file", "--new-vault-id"},
		"create":         {"--vault-id", "--vault-password-file", "--ask-vault-password"},
		"edit":           {"--vault-id", "--vault-password-file", "--ask-vault-password"},
		"view":           {"--vault-id", "--vault-password-file", "--ask-vault-password"},
		"encrypt_string": {"--vault-id", "--vault-password-file", "--ask-vault-password", "--name", "--stdin-name", "--prompt"},
	},
	Grammar: &argparse.Parser{
		Options: cli.BaseOptions, CommandName: "action",
		Commands: []*argparse.Parser{
			vaultFiles("create", encryptID, cli.VaultGrammar, cli.VerbosityOption, argparse.Option{Names: []string{"--skip-tty-check"}, Kind: argparse.Flag}),
			vaultFiles("decrypt", outputOption, cli.VaultGrammar, cli.VerbosityOption),
			vaultFiles("edit", encryptID, cli.VaultGrammar, cli.VerbosityOption),
			vaultFiles("view", cli.VaultGrammar, cli.VerbosityOption),
			vaultFiles("encrypt", cli.VaultGrammar, cli.VerbosityOption, outputOption, encryptID),
			{
				Prog: "encrypt_string", Arguments: []argparse.Argument{{Name: "string_to_encrypt", Nargs: '*'}},
				Options: cli.JoinOptions(cli.HelpOption, cli.VaultGrammar, cli.VerbosityOption, outputOption, encryptID,
					[]argparse.Option{
						{Names: []string{"-p", "--prompt"}, Kind: argparse.Flag},
						{Names: []string{"--show-input"}, Kind: argparse.Flag},
						{Names: []string{"-n", "--name"}, Metavar: "ENCRYPT_STRING_NAMES"},
						{Names: []string{"--stdin-name"}, Metavar: "ENCRYPT_STRING_STDIN_NAME"},
					}),
			},
			vaultFiles("rekey", cli.VaultGrammar, cli.VerbosityOption, encryptID,
				argparse.Option{Names: []string{"--new-vault-password-file"}, Metavar: "NEW_VAULT_PASSWORD_FILE", Group: 4},
				argparse.Option{Names: []string{"--new-vault-id"}, Metavar: "NEW_VAULT_ID", Group: 4}),
		},
	},
}

var (
	encryptID    = argparse.Option{Names: []string{"--encrypt-vault-id"}, Metavar: "ENCRYPT_VAULT_ID"}
	outputOption = argparse.Option{Names: []string{"--output"}, Metavar: "OUTPUT_FILE"}
)

func vaultFiles(name string, parts ...any) *argparse.Parser {
	return &argparse.Parser{
		Prog: name, Arguments: []argparse.Argument{{Name: "file_name", Nargs: '*'}},
		Options: append([]argparse.Option{cli.HelpOption}, cli.JoinOptions(parts...)...),
	}
}
