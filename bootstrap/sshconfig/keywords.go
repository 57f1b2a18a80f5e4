package sshconfig

import (
	"strings"
	"sync"
)

// Support says what Volant does with a keyword or an option of ssh.
type Support int

// The kinds of support.
const (
	BuiltIn  Support = iota + 1 // both clients follow it
	OpenSSH                     // the ssh program is run for it
	NoEffect                    // it makes no difference to a task
	Refused                     // no task could run with it, so the host is unreachable
)

// Keyword is a keyword of ssh_config.
type Keyword struct {
	Name    string // as the manual of OpenSSH spells it
	Support Support
	// Off lists the values, in lower case, with which the keyword asks for nothing.
	Off []string
	// Needs is another keyword that has to be on for this one to ask for anything.
	Needs string
	// Routes is set if the keyword decides which machine and account a login reaches.
	Routes bool
	// Confines is set if a link over UDP would bypass the keyword, so that traffic stays in SSH.
	Confines bool
	// Selects is set if the keyword alone makes the ssh program log in. The other keywords with
	// the support OpenSSH modify such a login, or are served by a separate process.
	Selects bool
	// Optional is set if the keyword only adds a way to log in or to trust a host. The built-in
	// client may then try without it.
	Optional bool
	Note     string // for the manual
}

var (
	offNo   = []string{"no", "false"}
	offNone = []string{"none"}
)

// Keywords lists the keywords of OpenSSH up to 10.5, and those that Debian, Red Hat and Apple add.
// docs/reference/ssh.md is generated from it. Do not reorder the rows with Routes: their order is
// part of the names of stored pins.
var Keywords = []Keyword{
	{Name: "HostName", Support: BuiltIn, Routes: true},
	{Name: "Port", Support: BuiltIn, Routes: true},
	{Name: "User", Support: BuiltIn, Routes: true},
	{Name: "ProxyJump", Support: BuiltIn, Routes: true, Confines: true, Off: offNone},
	{Name: "ProxyCommand", Support: BuiltIn, Routes: true, Confines: true, Off: offNone},
	{Name: "AddressFamily", Support: BuiltIn, Routes: true, Note: "UDP goes to the address that SSH reached."},
	{Name: "BindAddress", Support: BuiltIn, Routes: true, Confines: true, Off: offNone, Note: "A host name selects OpenSSH."},
	{Name: "BindInterface", Support: OpenSSH, Routes: true, Confines: true, Selects: true, Off: offNone},

	{Name: "Host", Support: BuiltIn},
	{Name: "Match", Support: BuiltIn},
	{Name: "Include", Support: BuiltIn},
	{Name: "Tag", Support: BuiltIn},
	{Name: "IgnoreUnknown", Support: BuiltIn},
	{Name: "CanonicalizeHostname", Support: BuiltIn, Note: "`ssh -G` finds the name, so the program has to be installed."},
	{Name: "CanonicalDomains", Support: BuiltIn},
	{Name: "CanonicalizeFallbackLocal", Support: BuiltIn},
	{Name: "CanonicalizeMaxDots", Support: BuiltIn},
	{Name: "CanonicalizePermittedCNAMEs", Support: BuiltIn},
	{Name: "ConnectTimeout", Support: BuiltIn},
	{Name: "ConnectionAttempts", Support: BuiltIn},
	{Name: "ServerAliveInterval", Support: BuiltIn},
	{Name: "ControlPersist", Support: BuiltIn, Note: "In `ssh_args`, it sets how long connections are [kept](controller.md#connections-between-runs)."},
	{Name: "ControlPath", Support: OpenSSH, Note: "A connection that is already open there is used, and never closed."},
	{Name: "ProxyUseFdpass", Support: OpenSSH, Selects: true, Off: offNo, Needs: "ProxyCommand"},
	{Name: "LocalCommand", Support: OpenSSH, Selects: true, Confines: true, Off: offNone, Needs: "PermitLocalCommand", Note: "It runs at each login."},
	{Name: "PermitLocalCommand", Support: OpenSSH, Off: offNo},

	{Name: "AddKeysToAgent", Support: BuiltIn},
	{Name: "BatchMode", Support: BuiltIn},
	{Name: "CertificateFile", Support: BuiltIn},
	{Name: "IdentitiesOnly", Support: BuiltIn},
	{Name: "IdentityAgent", Support: BuiltIn},
	{Name: "IdentityFile", Support: BuiltIn},
	{Name: "KbdInteractiveAuthentication", Support: BuiltIn},
	{Name: "NumberOfPasswordPrompts", Support: BuiltIn, Note: "A password is sent once, or never with 0."},
	{Name: "PasswordAuthentication", Support: BuiltIn},
	{Name: "PreferredAuthentications", Support: BuiltIn},
	{Name: "PubkeyAuthentication", Support: BuiltIn},
	{Name: "GSSAPIAuthentication", Support: OpenSSH, Off: offNo, Note: "It selects OpenSSH if you have a ticket, or set it in an argument."},
	{Name: "GSSAPIKeyExchange", Support: OpenSSH, Off: offNo, Note: "It selects OpenSSH if you have a ticket."},
	{Name: "GSSAPIClientIdentity", Support: OpenSSH},
	{Name: "GSSAPIDelegateCredentials", Support: OpenSSH, Note: "The ticket is delegated to the login, which may end before the tasks."},
	{Name: "GSSAPIKexAlgorithms", Support: OpenSSH},
	{Name: "GSSAPIRenewalForcesRekey", Support: OpenSSH},
	{Name: "GSSAPIServerIdentity", Support: OpenSSH},
	{Name: "GSSAPITrustDns", Support: OpenSSH},
	{Name: "HostbasedAuthentication", Support: OpenSSH, Selects: true, Optional: true, Off: offNo},
	{Name: "HostbasedAcceptedAlgorithms", Support: OpenSSH},
	{Name: "EnableSSHKeysign", Support: OpenSSH},
	{Name: "KbdInteractiveDevices", Support: OpenSSH, Selects: true, Optional: true},
	{Name: "PKCS11Provider", Support: OpenSSH, Selects: true, Optional: true, Off: offNone},
	{Name: "SecurityKeyProvider", Support: OpenSSH, Note: "A FIDO key selects OpenSSH."},
	{Name: "UseKeychain", Support: OpenSSH, Selects: true, Optional: true, Off: offNo, Note: "Only macOS has it."},

	{Name: "CheckHostIP", Support: BuiltIn},
	{Name: "GlobalKnownHostsFile", Support: BuiltIn},
	{Name: "HashKnownHosts", Support: BuiltIn},
	{Name: "HostKeyAlias", Support: BuiltIn},
	{Name: "NoHostAuthenticationForLocalhost", Support: BuiltIn},
	{Name: "StrictHostKeyChecking", Support: BuiltIn},
	{Name: "UserKnownHostsFile", Support: BuiltIn},
	{Name: "KnownHostsCommand", Support: OpenSSH, Selects: true, Off: offNone},
	{Name: "RevokedHostKeys", Support: OpenSSH, Selects: true, Off: offNone},
	{
		Name: "UpdateHostKeys", Support: OpenSSH, Off: offNo,
		Note: "It selects OpenSSH if you set it. Otherwise a host's other keys are not recorded, although `ssh` does so by default.",
	},
	{Name: "VerifyHostKeyDNS", Support: OpenSSH, Selects: true, Optional: true, Off: offNo},

	{Name: "CASignatureAlgorithms", Support: BuiltIn},
	{Name: "Ciphers", Support: BuiltIn},
	{Name: "HostKeyAlgorithms", Support: BuiltIn},
	{Name: "KexAlgorithms", Support: BuiltIn, Note: "See [key exchange](#key-exchange)."},
	{Name: "MACs", Support: BuiltIn},
	{Name: "PubkeyAcceptedAlgorithms", Support: BuiltIn},
	{Name: "RequiredRSASize", Support: BuiltIn},

	{Name: "ForwardAgent", Support: BuiltIn},
	{Name: "SendEnv", Support: BuiltIn},
	{Name: "SetEnv", Support: BuiltIn},
	{Name: "LocalForward", Support: OpenSSH, Note: heldApart},
	{Name: "RemoteForward", Support: OpenSSH, Note: heldApart},
	{Name: "DynamicForward", Support: OpenSSH, Note: heldApart},
	{Name: "Tunnel", Support: OpenSSH, Note: heldApart},
	{Name: "TunnelDevice", Support: OpenSSH},
	{Name: "ClearAllForwardings", Support: OpenSSH},
	{Name: "ExitOnForwardFailure", Support: OpenSSH},
	{Name: "GatewayPorts", Support: OpenSSH},
	{Name: "PermitRemoteOpen", Support: OpenSSH},
	{Name: "StreamLocalBindMask", Support: OpenSSH},
	{Name: "StreamLocalBindUnlink", Support: OpenSSH},
	{Name: "ForwardX11", Support: OpenSSH, Off: offNo, Note: heldApart + " See [X11 forwarding](#x11-forwarding)."},
	{Name: "ForwardX11Timeout", Support: OpenSSH},
	{Name: "ForwardX11Trusted", Support: OpenSSH},
	{Name: "XAuthLocation", Support: OpenSSH},

	{Name: "ChannelTimeout", Support: NoEffect, Note: "Unlike under ansible-core, it does not end a task that prints nothing."},
	{Name: "Compression", Support: NoEffect},
	{Name: "ControlMaster", Support: NoEffect, Note: "Volant shares its connections itself, and not with other programs."},
	{Name: "EnableEscapeCommandline", Support: NoEffect},
	{Name: "EscapeChar", Support: NoEffect},
	{Name: "FingerprintHash", Support: NoEffect},
	{Name: "IPQoS", Support: NoEffect},
	{Name: "LogLevel", Support: NoEffect},
	{Name: "LogVerbose", Support: NoEffect},
	{Name: "SyslogFacility", Support: NoEffect},
	{Name: "ObscureKeystrokeTiming", Support: NoEffect},
	{Name: "RekeyLimit", Support: NoEffect},
	{Name: "RequestTTY", Support: NoEffect, Note: "Tasks have [no terminal](compatibility.md), whatever its value."},
	{Name: "ServerAliveCountMax", Support: NoEffect, Note: "Volant has its own limit for a host that stops answering."},
	{Name: "TCPKeepAlive", Support: NoEffect, Note: "The built-in client always sends TCP keep-alives."},
	{Name: "StdinNull", Support: NoEffect, Off: offNo},
	{Name: "VersionAddendum", Support: NoEffect},
	{Name: "VisualHostKey", Support: NoEffect},
	{Name: "WarnWeakCrypto", Support: NoEffect},

	{Name: "ForkAfterAuthentication", Support: Refused, Off: offNo, Note: "`no` is accepted."},
	{Name: "RefuseConnection", Support: Refused},
	{Name: "RemoteCommand", Support: Refused, Off: offNone, Note: "`none` is accepted, and so is any command of a jump host."},
	{Name: "SessionType", Support: Refused, Off: []string{"default"}, Note: "`default` is accepted."},
}

const heldApart = "A separate `ssh` process holds it for the run."

// obsolete are the keywords that ssh accepts and ignores.
var obsolete = []string{
	"afstokenpassing", "cipher", "compressionlevel", "fallbacktorsh", "globalknownhostsfile2", "kerberosauthentication",
	"kerberostgtpassing", "protocol", "rhostsauthentication", "rhostsrsaauthentication", "rsaauthentication",
	"useblacklistedkeys", "useprivilegedport", "userknownhostsfile2", "useroaming", "usersh",
}

// keywordIndex holds Keywords by their names in lower case.
type keywordIndex struct {
	rows map[string]*Keyword
	// These are names, in the order of Keywords.
	routing, confining, selecting, refused []string
}

var index = sync.OnceValue(func() *keywordIndex {
	x := &keywordIndex{rows: make(map[string]*Keyword, len(Keywords)+len(obsolete))}
	for i := range Keywords {
		k := &Keywords[i]
		name := strings.ToLower(k.Name)
		x.rows[name] = k
		if k.Routes {
			x.routing = append(x.routing, name)
		}
		if k.Confines {
			x.confining = append(x.confining, name)
		}
		if k.Selects {
			x.selecting = append(x.selecting, name)
		}
		if k.Support == Refused {
			x.refused = append(x.refused, name)
		}
	}
	ignored := &Keyword{Support: NoEffect}
	for _, name := range obsolete {
		x.rows[name] = ignored
	}
	return x
})

// Lookup returns the row of a keyword or of one of its former names, or nil if there is none.
func Lookup(keyword string) *Keyword {
	keyword = strings.ToLower(keyword)
	if current, ok := aliases[keyword]; ok {
		keyword = current
	}
	return index().rows[keyword]
}
