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

// findRevokedAccess finds the passwords and keys that the run replaced, and everything that it took
// from an account whose login it ended.
func (d *decision) findRevokedAccess() {
	withhold := func(i int, why string) { d.add(i, Finding{Cause: wire.CauseCredential, Reason: why}) }

	revoked := map[string]string{} // the reason, by account
	for i, it := range d.Items {
		switch {
		case it.Credential && it.Keys:
			withhold(i, "the run removed or restricted SSH keys in it")
		case it.Credential:
			withhold(i, "the run revoked this password or login")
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
			withhold(i, revoked[it.Accounts[at]])
		}
	}
}

// isLogin reports whether losing the access of an account may lock the controller out.
func (d *decision) isLogin(account string) bool {
	return account == "root" || slices.Contains(d.Logins, account)
}

// onlyLogin returns the finding of an item without which nobody may be able to log in.
func onlyLogin(why string) Finding {
	return Finding{Cause: wire.CauseDependency, Reason: "it may be the only way to log in, because " + why, Stays: true}
}

// findOnlyLogin finds the access that the run granted, if the earlier way to log in may not come
// back.
func (d *decision) findOnlyLogin() {
	d.findOnlyPort()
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

		d.add(i, onlyLogin(why))
		if it.Keys { // sshd checks the owners and modes of their directories
			for _, name := range ancestors(it.Name) {
				if dir, ok := d.find(wire.ChangeFile, name); ok {
					d.add(dir, onlyLogin(why))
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

// decideLocks locks the new users who stay, unless they are kept or the access to the host needs
// them.
func (d *decision) decideLocks() {
	var needed map[string]bool
	if d.riskToAccess() != "" {
		needed = d.waysIn()
	}

	for i, it := range d.Items {
		remains := it.Kind == wire.ChangeUser && it.New && !it.Absent && d.stays(i)
		wanted := it.Kept || needed[it.Name] || d.isLogin(it.Name)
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

// findOnlyPort finds the port of sshd if the firewall's rules stay, and those rules if that port
// stays. An old firewall may not admit the new port, nor a new firewall the old one.
func (d *decision) findOnlyPort() {
	if d.Lockout {
		return
	}

	firewall, port := -1, -1
	for i, it := range d.Items {
		if it.Firewall != "" && d.stays(i) && !d.plan.Items[i].Harmless {
			firewall = i
		}
		if it.Listens && d.stays(i) {
			port = i
		}
	}
	for i, it := range d.Items {
		switch {
		case d.stays(i):
		case it.Listens && firewall >= 0:
			d.add(i, onlyLogin(d.describe(firewall)+" stays and may not admit the earlier port"))
		case it.Firewall != "" && port >= 0:
			d.add(i, onlyLogin(d.describe(port)+" stays and has another port"))
		}
	}
}
