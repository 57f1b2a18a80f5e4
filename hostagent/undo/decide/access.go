package decide

import (
	"slices"
	"strings"

	"volant/wire"
)

// IsSudoFile reports whether a file grants other users' privileges, so that Decide needs its Accounts.
func IsSudoFile(file string) bool {
	return strings.HasPrefix(file, "/etc/sudoers") || strings.HasPrefix(file, "/etc/doas")
}

// keepRevokedAccess keeps the passwords and keys that the run replaced, and everything that it took from an
// account whose login it ended.
func (d *decision) keepRevokedAccess() {
	if d.Credentials {
		return
	}

	revoked := map[string]string{} // the reason, by account
	for i, it := range d.Items {
		switch {
		case it.Credential && it.Keys:
			d.withhold(i, "the run removed or restricted SSH keys in it")
		case it.Credential:
			d.withhold(i, "the run revoked this password or login")
		}
		for _, account := range it.Accounts {
			switch {
			case !it.Revoked:
			case it.Private:
				revoked[account] = "the run revoked the login of its account"
			default:
				revoked[account] = "the run revoked the login of " + account
			}
		}
	}

	for i, it := range d.Items {
		at := slices.IndexFunc(it.Accounts, func(account string) bool { return revoked[account] != "" })
		// Removing a new item grants nothing, unless it is a file, which may deny access.
		mayRestoreAccess := !it.New || it.Kind == wire.ChangeFile
		if at >= 0 && mayRestoreAccess {
			d.withhold(i, revoked[it.Accounts[at]])
		}
	}
}

func (d *decision) withhold(i int, why string) {
	d.keep(i, Action{Status: wire.UndoNotReversed, Reason: why + "; it is restored only with --restore-credentials"})
}

// keepWorkingAccess keeps the access that the run granted if the earlier way to log in may not come back.
func (d *decision) keepWorkingAccess() {
	d.keepSSHPort()
	why := d.riskToAccess()
	if why == "" {
		return
	}

	granted := d.waysIn()
	isGranted := func(account string) bool { return granted[account] }
	for i, it := range d.Items {
		var needed bool
		switch {
		case it.Admits:
			needed = true
		case it.Absent || it.Credential:
		case it.Kind == wire.ChangeUser, it.Kind == wire.ChangePassword, it.Kind == wire.ChangeFile && IsSudoFile(it.Name):
			needed = slices.ContainsFunc(it.Accounts, isGranted)
		case it.Keys:
			needed = len(it.Accounts) == 0 || slices.ContainsFunc(it.Accounts, isGranted)
		}
		if !needed {
			continue
		}

		action := Action{Status: wire.UndoNotReversed, Reason: "it may be the only way to log in, because " + why}
		d.keep(i, action)
		if it.Keys { // sshd checks the owners and modes of their directories
			for _, name := range ancestors(it.Name) {
				if dir, ok := d.find(wire.ChangeFile, name); ok {
					d.keep(dir, action)
				}
			}
		}
	}
}

// waysIn returns the logins, and the accounts that the run may have set up to replace them.
func (d *decision) waysIn() map[string]bool {
	granted := map[string]bool{}
	for _, login := range d.Logins {
		granted[login] = true
	}

	loginEnded := slices.ContainsFunc(d.Items, func(it Item) bool {
		lostKey := it.Keys && it.Credential
		return (it.Revoked || lostKey) && slices.ContainsFunc(it.Accounts, d.isLogin)
	})
	for _, it := range d.Items {
		grantsKeys := it.Keys && !it.Absent && !it.Credential
		if grantsKeys || (it.Password && loginEnded) {
			for _, account := range it.Accounts {
				granted[account] = true
			}
		}
	}
	return granted
}

// decideLocks locks the new users who stay, unless a later run or the access to the host needs
// them.
func (d *decision) decideLocks() {
	var needed map[string]bool
	if d.riskToAccess() != "" {
		needed = d.waysIn()
	}

	for i, it := range d.Items {
		remains := it.Kind == wire.ChangeUser && it.New && !it.Absent && d.stays(i)
		wanted := it.Run != "" || needed[it.Name] || d.isLogin(it.Name)
		d.plan.Items[i].Lock = remains && !wanted
	}
}

// riskToAccess says why the access of before the run may not work after the undo, or returns "".
func (d *decision) riskToAccess() string {
	if d.Lockout { // the access that the run granted has not worked
		return ""
	}

	for i, it := range d.Items {
		if !d.stays(i) {
			continue
		}

		altersLogin := slices.ContainsFunc(it.Accounts, d.isLogin) && !it.New && it.Kind != wire.ChangeCrontab
		configuresSSH := IsSSHConfig(it.Name) && !it.Absent
		if altersLogin || configuresSSH {
			return d.describe(i) + " stays"
		}
	}

	isOld := func(login string) bool {
		_, created := d.findNew(wire.ChangeUser, login)
		return !created
	}
	if len(d.Logins) > 0 && !slices.ContainsFunc(d.Logins, isOld) {
		return "the run created the account that the undo logs in with"
	}

	grantsToLogin := func(it Item) bool {
		ofLogin := slices.ContainsFunc(it.Accounts, func(account string) bool { return slices.Contains(d.Logins, account) })
		mayGrant := !it.Absent && it.Kind != wire.ChangeCrontab
		return ofLogin && mayGrant
	}
	if d.LoginChanged && slices.ContainsFunc(d.Items, grantsToLogin) {
		return "the run set up the account that the undo logs in with"
	}
	return ""
}

// IsSSHConfig reports whether a file configures sshd, so that Decide needs its Accounts, Admits and Listens.
func IsSSHConfig(file string) bool {
	isSocketUnit := strings.HasPrefix(file, "/etc/systemd/system/ssh") && strings.Contains(file, ".socket")
	return isSocketUnit || strings.HasPrefix(file, "/etc/ssh/sshd_config")
}

// keepSSHPort keeps both the port of sshd and the firewall's rules if one of them stays.
func (d *decision) keepSSHPort() {
	if d.Lockout {
		return
	}

	firewall := -1
	for i, it := range d.Items {
		if it.Firewall != "" && d.stays(i) && !d.plan.Items[i].Harmless {
			firewall = i
		}
	}

	for i, it := range d.Items {
		if it.Listens && firewall >= 0 {
			d.keepFor(i, firewall, "%s stays, and may not admit the earlier port")
		}
		if it.Listens && d.stays(i) {
			d.keepFirewall("", i)
		}
	}
}

// keepFirewall keeps all files of a firewall, or of all if name is empty. Old and new rules together may admit nobody.
func (d *decision) keepFirewall(name string, user int) {
	if d.Lockout || d.firewalls[name] {
		return
	}

	d.firewalls[name] = true
	for i, it := range d.Items {
		ofFirewall := it.Firewall != "" && (it.Firewall == name || name == "")
		if ofFirewall && it.Origin != LaterRun {
			d.keepFor(i, user, "%s stays, and the earlier firewall rules may not admit logins with it")
		}
	}
}
