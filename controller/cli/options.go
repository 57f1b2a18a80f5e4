package cli

import (
	"time"

	"volant/controller/reach"
	"volant/controller/run"
)

type (
	// VerbosityOptions is -v.
	VerbosityOptions struct {
		Verbose int `short:"v" type:"counter" help:"Show more: up to -vvvvvv."`
	}
	// InventoryOptions select hosts.
	InventoryOptions struct {
		Inventory  []string `short:"i" sep:"none" aliases:"inventory-file" help:"Inventory file, directory or comma separated hosts. May be given more than once."`
		Limit      string   `short:"l" name:"limit" help:"Further limit the hosts to a pattern."`
		ListHosts  bool     `help:"Show the matching hosts and do nothing else."`
		FlushCache bool     `help:"Clear the fact cache of every host in the inventory."`
	}
	// VaultOptions name the sources of vault passwords.
	VaultOptions struct {
		VaultID           []string `name:"vault-id" sep:"none" help:"Vault identity to use. May be given more than once."`
		AskVaultPassword  bool     `short:"J" aliases:"ask-vault-pass" help:"Ask for the vault password."`
		VaultPasswordFile []string `sep:"none" aliases:"vault-pass-file" help:"Vault password file."`
	}
	// ConnectOptions say how to log in to hosts.
	ConnectOptions struct {
		PrivateKey             string `aliases:"key-file" help:"Private key file to log in with."`
		User                   string `short:"u" help:"Log in as this user."`
		Connection             string `short:"c" help:"Connection type to use."`
		Timeout                int    `short:"T" help:"Connection timeout in seconds."`
		SSHCommonArgs          string `name:"ssh-common-args" help:"Arguments for ssh."`
		SFTPExtraArgs          string `name:"sftp-extra-args" help:"Accepted; there is no sftp."`
		SCPExtraArgs           string `name:"scp-extra-args" help:"Accepted; there is no scp."`
		SSHExtraArgs           string `name:"ssh-extra-args" help:"Further arguments for ssh."`
		AskPass                bool   `short:"k" help:"Ask for the connection password."`
		ConnectionPasswordFile string `aliases:"conn-pass-file" help:"File with the connection password."`
	}
	// BecomeOptions configure privilege escalation.
	BecomeOptions struct {
		Become             bool   `short:"b" help:"Run operations with become."`
		BecomeMethod       string `help:"Privilege escalation method."`
		BecomeUser         string `help:"Run operations as this user."`
		AskBecomePass      bool   `short:"K" help:"Ask for the become password."`
		BecomePasswordFile string `aliases:"become-pass-file" help:"File with the become password."`
	}
	// RunOptions are shared by the commands that run tasks.
	RunOptions struct {
		ExtraVars  []string `short:"e" sep:"none" help:"Variables as key=value, YAML, JSON or @FILE. May be given more than once."`
		Check      bool     `short:"C" help:"Change nothing; say what would change."`
		Diff       bool     `short:"D" help:"Show differences of changed files."`
		Forks      *int     `short:"f" help:"How many hosts are worked on at once."`
		ModulePath []string `short:"M" sep:"none" help:"Directories of modules, before the others."`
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
