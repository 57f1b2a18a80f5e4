package bootstrap

import (
	"slices"
	"strings"

	"volant/bootstrap/sshconfig"

	"golang.org/x/crypto/ssh"
)

// algorithms are the algorithms of one kind that a login offers, in order of preference.
type algorithms struct {
	offered []string // nil: the library's default
	none    bool     // ssh_config leaves none that the built-in client supports
}

// chooseAlgorithms returns the algorithms in ssh_config's list that the built-in client supports:
// secure ones, and weak ones that are named explicitly. A leading +, - or ^ modifies the default
// list.
func chooseAlgorithms(list string, good, weak []string) algorithms {
	if list == "" {
		return algorithms{offered: good}
	}
	names := strings.Split(list[1:], ",")
	var wanted []string
	switch list[0] {
	case '+':
		wanted = append(slices.Clone(good), names...)
	case '^':
		wanted = append(names, good...)
	case '-':
		wanted = slices.DeleteFunc(slices.Clone(good), func(a string) bool { return sshconfig.MatchList(a, names) })
	default:
		wanted = strings.Split(list, ",")
	}
	have := append(slices.Clone(good), weak...)
	var a algorithms
	for _, w := range wanted {
		for _, h := range have {
			if sshconfig.Match(h, w) && !slices.Contains(a.offered, h) {
				a.offered = append(a.offered, h)
			}
		}
	}
	a.none = len(a.offered) == 0
	return a
}

// offer holds all algorithms that a login offers.
type offer struct {
	kex, ciphers, macs, hostKeys, userKeys algorithms
	authorities                            []string // that may have signed a certificate; nil: any that the library takes
	configured                             offerKey // the lists of the ssh program
}

// offerKey holds the settings that determine an offer.
type offerKey struct{ kex, ciphers, macs, hostKeys, userKeys, authorities string }

// offer returns the algorithms that the answer allows. The result is cached for hosts with the same settings.
func (s *Shared) offer(a *sshconfig.Answer) offer {
	key := offerKey{
		a.First("kexalgorithms"), a.First("ciphers"), a.First("macs"), a.First("hostkeyalgorithms"), a.First("pubkeyacceptedalgorithms"),
		a.First("casignaturealgorithms"),
	}
	configured := key
	if a.Default("ciphers") { // AES-GCM costs the built-in client less than ssh's first choice
		key.ciphers = ""
	}
	if a.Default("kexalgorithms") {
		key.kex = withMLKEM(key.kex)
	}
	cached, ok := s.offers.Load(key)
	if !ok {
		cached = key.choose()
		s.offers.Store(key, cached)
	}
	o := cached.(offer) //nolint:forcetypeassert // nothing else is stored
	o.configured = configured
	return o
}

// Algorithms returns all that a new login may offer, with the built-in client or the ssh program,
// by the keywords of ssh_config. It omits lists that depend on unknown defaults of the program.
func (c *Client) Algorithms() map[string][]string {
	if c.s.proxyCommand != "" { // the proxy may log in with its own client
		return nil
	}

	lists := map[string][]string{}
	add := func(keyword, configured string, builtin algorithms) {
		explicit := configured != "" && configured[0] != '-' && !strings.ContainsAny(configured, "+^*?")
		if !explicit {
			return
		}
		names := slices.Concat(strings.Split(configured, ","), builtin.offered)
		if slices.Contains(builtin.offered, ssh.KeyExchangeCurve25519) { // the library adds its old name
			names = append(names, ssh.KeyExchangeCurve25519+"@libssh.org")
		}
		slices.Sort(names)
		lists[keyword] = slices.Compact(names)
	}

	o := &c.s.offer
	add("kexalgorithms", o.configured.kex, o.kex)
	add("ciphers", o.configured.ciphers, o.ciphers)
	add("macs", o.configured.macs, o.macs)
	add("hostkeyalgorithms", o.configured.hostKeys, o.hostKeys)
	return lists
}

// withMLKEM puts ML-KEM first in ssh's default list of key exchanges. Before OpenSSH 9.9, the only
// post-quantum exchange in that list is sntrup761, which x/crypto/ssh lacks. A list without
// X25519, as in FIPS mode, is left alone, because the hybrid exchange contains X25519.
func withMLKEM(list string) string {
	if !slices.Contains(strings.Split(list, ","), ssh.KeyExchangeCurve25519) {
		return list
	}
	return ssh.KeyExchangeMLKEM768X25519 + "," + list
}

func (k offerKey) choose() offer {
	good, weak := ssh.SupportedAlgorithms(), ssh.InsecureAlgorithms()
	o := offer{
		kex:      chooseAlgorithms(k.kex, good.KeyExchanges, weak.KeyExchanges),
		ciphers:  chooseAlgorithms(k.ciphers, good.Ciphers, weak.Ciphers),
		macs:     chooseAlgorithms(k.macs, good.MACs, weak.MACs),
		hostKeys: chooseAlgorithms(k.hostKeys, good.HostKeys, weak.HostKeys),
		userKeys: chooseAlgorithms(k.userKeys, userKeyAlgorithms(good), userKeyAlgorithms(weak)),
	}
	if l := k.authorities; l != "" && !strings.ContainsAny(l[:1], "+-^") {
		o.authorities = strings.Split(l, ",")
	}
	return o
}

// userKeyAlgorithms returns the algorithms for user keys and their certificates.
func userKeyAlgorithms(a ssh.Algorithms) []string {
	all := slices.Clone(a.PublicKeyAuths)
	for _, h := range a.HostKeys {
		if !slices.Contains(all, h) {
			all = append(all, h)
		}
	}
	for _, sk := range []string{ssh.CertAlgoSKED25519v01, ssh.CertAlgoSKECDSA256v01} {
		if slices.Contains(a.PublicKeyAuths, ssh.KeyAlgoSKED25519) {
			all = append(all, sk)
		}
	}
	return all
}

// missing names a kind for which no algorithm is left.
func (o offer) missing() string {
	for _, k := range []struct {
		name string
		a    algorithms
	}{{"KexAlgorithms", o.kex}, {"Ciphers", o.ciphers}, {"MACs", o.macs}, {"HostKeyAlgorithms", o.hostKeys}, {"PubkeyAcceptedAlgorithms", o.userKeys}} {
		if k.a.none {
			return k.name
		}
	}
	return ""
}

// forKey returns the signature algorithms of a key type.
func forKey(keyType string) []string {
	switch keyType {
	case ssh.KeyAlgoRSA:
		return []string{ssh.KeyAlgoRSASHA512, ssh.KeyAlgoRSASHA256, ssh.KeyAlgoRSA}
	case ssh.CertAlgoRSAv01:
		return []string{ssh.CertAlgoRSASHA512v01, ssh.CertAlgoRSASHA256v01, ssh.CertAlgoRSAv01}
	}
	return []string{keyType}
}

// hostKeyOrder puts the algorithms of the host's known keys first, so that a host with several keys
// presents a known one.
func (o offer) hostKeyOrder(known []string, authority bool) []string {
	var first, rest []string
	for _, a := range o.hostKeys.offered {
		certificate := strings.Contains(a, "-cert-")
		fits := certificate && authority
		for _, k := range known {
			fits = fits || slices.Contains(forKey(k), a)
		}
		if fits {
			first = append(first, a)
		} else {
			rest = append(rest, a)
		}
	}
	return append(first, rest...)
}

// accepted restricts a signer to PubkeyAcceptedAlgorithms. It returns nil if none of its algorithms
// is accepted.
func (o offer) accepted(s ssh.Signer) ssh.Signer {
	keyType := s.PublicKey().Type()
	var left []string
	for _, a := range forKey(keyType) {
		if slices.Contains(o.userKeys.offered, a) {
			left = append(left, a)
		}
	}
	if len(left) == 0 {
		return nil
	}
	as, ok := s.(ssh.AlgorithmSigner)
	if keyType != ssh.KeyAlgoRSA || !ok {
		return s
	}
	if restricted, err := ssh.NewSignerWithAlgorithms(as, left); err == nil {
		return restricted
	}
	return s
}
