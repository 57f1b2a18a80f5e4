package access

import "time"

// KeyEnd returns the next expiry-time that applies to a login with the key of that fingerprint, or
// zero for none. If the key is not in the account's files, any line may have allowed the login.
func KeyEnd(a Account, key string, now time.Time) time.Time {
	f := newFiles(a.root)
	var own, all []keyLine
	for _, file := range readSSHD(f, a).keyFiles() {
		text, _ := f.read(file)
		for _, line := range significantLines(text) {
			k, ok := parseKey(line)
			// sshd accepts a key during the second of its expiry-time.
			if !ok || (!k.expires.IsZero() && k.expires.Unix() < now.Unix()) {
				continue
			}
			all = append(all, k)
			if k.fingerprint == key && !k.authority {
				own = append(own, k)
			}
		}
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
