package cli

import (
	"time"

	"volant/controller/engine/run"
	"volant/controller/link/reach"
)

type (
	// VerbosityOptions is -v.
	VerbosityOptions struct {
		Verbose int `short:"v" type:"counter" help:"Increase verbosity, up to -vvvvvv."`
	}
	// HostOptions select hosts.
	HostOptions struct {
		Inventory []string `short:"i" sep:"none" aliases:"inventory-file" help:"Inventory file, directory or comma-separated host list. Can be repeated."`
		Limit     string   `short:"l" name:"limit" help:"Further limit the hosts to a pattern."`
		ListHosts bool     `help:"List the matching hosts and exit."`
	}
	// InventoryOptions select the hosts of a run.
	InventoryOptions struct {
		HostOptions
		FlushCache bool `help:"Clear the fact cache of every host in the inventory."`
	}
	// VaultOptions name the sources of vault passwords.
	VaultOptions struct {
		VaultID           []string `name:"vault-id" sep:"none" help:"Vault identity to use. Can be repeated."`
		AskVaultPassword  bool     `short:"J" aliases:"ask-vault-pass" help:"Prompt for the vault password."`
		VaultPasswordFile []string `sep:"none" aliases:"vault-pass-file" help:"Vault password file."`
	}
	// ConnectOptions say how to log in to hosts.
	ConnectOptions struct {
		PrivateKey             string `aliases:"key-file" help:"Private key file for SSH authentication."`
		User                   string `short:"u" help:"Log in as this user."`
		Connection             string `short:"c" help:"Connection type to use."`
		Timeout                int    `short:"T" help:"Connection timeout in seconds."`
		SSHCommonArgs          string `name:"ssh-common-args" help:"Arguments for ssh."`
		SFTPExtraArgs          string `name:"sftp-extra-args" help:"Ignored, because Volant does not use sftp."`
		SCPExtraArgs           string `name:"scp-extra-args" help:"Ignored, because Volant does not use scp."`
		SSHExtraArgs           string `name:"ssh-extra-args" help:"Additional arguments for ssh."`
		AskPass                bool   `short:"k" help:"Prompt for the connection password."`
		ConnectionPasswordFile string `aliases:"conn-pass-file" help:"Read the connection password from this file."`
	}
	// BecomeOptions configure privilege escalation.
	BecomeOptions struct {
		Become             bool   `short:"b" help:"Run operations with become."`
		BecomeMethod       string `help:"Privilege escalation method."`
		BecomeUser         string `help:"Run operations as this user."`
		AskBecomePass      bool   `short:"K" help:"Prompt for the become password."`
		BecomePasswordFile string `aliases:"become-pass-file" help:"Read the become password from this file."`
	}
	// RunOptions are shared by the commands that run tasks.
	RunOptions struct {
		ExtraVars  []string `short:"e" sep:"none" help:"Set variables as key=value, YAML, JSON or @FILE. Can be repeated."`
		Check      bool     `short:"C" help:"Preview changes without making them."`
		Diff       bool     `short:"D" help:"Show the differences in changed files."`
		Forks      *int     `short:"f" help:"Number of hosts to process in parallel."`
		ModulePath []string `short:"M" sep:"none" help:"Search these directories for modules first."`
		LockOptions
	}
)

// Into copies the options into a request.
func (o *InventoryOptions) Into(r *run.Request) {
	r.Inventory, r.Limit, r.FlushCache = o.Inventory, o.Limit, o.FlushCache
}

// Into copies the options into a request.
func (o *RunOptions) Into(r *run.Request) {
	r.ExtraVars, r.Check, r.Diff, r.ModulePath = o.ExtraVars, o.Check, o.Diff, o.ModulePath
	if o.Forks != nil {
		r.Forks = *o.Forks
	}
}

// Login are the connection options.
func Login(c ConnectOptions, b BecomeOptions) reach.Login {
	return reach.Login{
		User: c.User, Connection: c.Connection, PrivateKey: c.PrivateKey, SSHCommonArgs: c.SSHCommonArgs, SSHExtraArgs: c.SSHExtraArgs,
		Timeout: time.Duration(max(0, c.Timeout)) * time.Second, Become: b.Become, BecomeMethod: b.BecomeMethod, BecomeUser: b.BecomeUser,
		PrivateKeyText: inheritedText(c.PrivateKey),
	}
}
