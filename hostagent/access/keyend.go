package access

import "time"

// loginLag bounds the time from sshd's acceptance of a key to the start of the agent.
const loginLag = 5 * time.Minute

// KeyEnd returns the next expiry-time that applies to a login with the key of that fingerprint, or
// zero for none. If the key is not in the account's files, any line may have allowed the login.
func KeyEnd(a Account, key string, now time.Time) time.Time {
	f := newFiles(a.root)
	var own, all, justExpired []keyLine
	for _, file := range readSSHD(f, a).keyFiles() {
		text, _ := f.read(file)
		for _, line := range significantLines(text) {
			k, ok := parseKey(line)
			if !ok {
				continue
			}
			isOwn := k.fingerprint == key && !k.authority
			// sshd accepts a key during the second of its expiry-time.
			if !k.expires.IsZero() && k.expires.Unix() < now.Unix() {
				if isOwn && now.Sub(k.expires) < loginLag {
					justExpired = append(justExpired, k)
				}
				continue
			}
			all = append(all, k)
			if isOwn {
				own = append(own, k)
			}
		}
	}
	if own == nil { // a login in the key's last second would otherwise never end
		own = justExpired
	}
	if own == nil {
		own = all
	}
	var first time.Time
	for _, k := range own {
		if !k.expires.IsZero() && (first.IsZero() || k.expires.Before(first)) {
			first = k.expires
		}
	}
	return first
}
